---
- name: Back up changed streams
  natsops.jetstream.runbook_act:
    part: act
    verb: "{{ common_verb }}"
    given: "{{ common_given }}"
    options: "{{ common_options }}"
    facts: "{{ __common_plan.facts }}"
    decision: "{{ __common_plan.decision }}"
    paths: "{{ __common_plan.paths }}"
    discovered: "{{ __common_plan.discovered }}"
    all_accounts: "{{ jetstream_accounts | default([], true) }}"
    credentials_dir: "{{ jetstream_credentials_dir | default('') }}"
  register: __backup_backed
