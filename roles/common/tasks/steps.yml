---
- name: Execute the planned server operations
  natsops.jetstream.runbook_act:
    verb: "{{ common_verb }}"
    given: "{{ common_given }}"
    options: "{{ common_options }}"
    kubernetes: "{{ jetstream_kubernetes | default({}) }}"
    decision: "{{ __common_plan.decision }}"
    paths: "{{ __common_plan.paths }}"
  register: __common_steps
