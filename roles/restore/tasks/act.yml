---
- name: Restore the streams
  natsops.jetstream.runbook_act:
    part: act
    verb: "{{ common_verb }}"
    given: "{{ common_given }}"
    options: "{{ common_options }}"
    facts: "{{ __common_plan.facts }}"
    decision: "{{ __common_plan.decision }}"
    paths: "{{ __common_plan.paths }}"
    discovered: "{{ __common_plan.discovered }}"
  register: __restore_restored
