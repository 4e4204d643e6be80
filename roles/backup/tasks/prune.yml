---
- name: Prune old backup sets
  natsops.jetstream.runbook_act:
    part: prune
    verb: "{{ common_verb }}"
    given: "{{ common_given }}"
    options: "{{ common_options }}"
    facts: "{{ __common_plan.facts }}"
    decision: "{{ __common_plan.decision }}"
    paths: "{{ __common_plan.paths }}"
    discovered: "{{ __common_plan.discovered }}"
    earlier: "{{ [__backup_backed, __backup_copied if 'copy' in __common_plan.steps else {}] }}"
  register: __backup_pruned
