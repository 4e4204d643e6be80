---
- name: Copy new backup sets off-site
  natsops.jetstream.runbook_act:
    part: copy
    verb: "{{ common_verb }}"
    given: "{{ common_given }}"
    options: "{{ common_options }}"
    facts: "{{ __common_plan.facts }}"
    decision: "{{ __common_plan.decision }}"
    paths: "{{ __common_plan.paths }}"
    discovered: "{{ __common_plan.discovered }}"
    earlier: "{{ [__backup_backed] }}"
  register: __backup_copied
