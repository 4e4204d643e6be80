---
- name: Recreate lost streams that the cluster did not reassign
  natsops.jetstream.runbook_act:
    verb: "{{ common_verb }}"
    given: "{{ common_given }}"
    options: "{{ common_options }}"
    kubernetes: "{{ jetstream_kubernetes | default({}) }}"
    decision: "{{ __common_plan.decision | combine({'action': 'recreate'}) }}"
    paths: "{{ __common_plan.paths }}"
    discovered: "{{ __common_plan.discovered }}"
