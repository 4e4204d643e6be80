---
- name: Run the hooks
  natsops.jetstream.runbook_hooks:
    at: "{{ common_step }}"
    hooks: "{{ jetstream_hooks }}"
    known: "{{ __common_plan.known }}"
