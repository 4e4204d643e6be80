---
- name: Back up changed streams
  natsops.jetstream.jetstream_account_backup:
    path: "{{ __backup_into.0 | regex_replace('/+$', '') }}/{{ __backup_account | natsops.jetstream.directory }}"
    sets: true
    streams: "{{ __common_plan.decision.streams[__backup_account] }}"
    exclude: "{{ __common_plan.decision.exclude[__backup_account] }}"
    verify: "{{ backup_verify }}"
    parallel: "{{ backup_parallel }}"
    mode: "{{ backup_mode }}"
    consistent: "{{ backup_consistent }}"
    chain_max: "{{ backup_chain_max }}"
    allow_empty: "{{ __backup_account in __common_plan.decision.emptied }}"
    given_up: "{{ __common_plan.decision.given_up[__backup_account] | default([]) }}"
    critical_warnings: "{{ backup_critical_warnings }}"
    accept_warnings: "{{ backup_accept_warnings }}"
    shard_hosts: "{{ backup_shard_hosts }}"
    shard_host: "{{ backup_shard_host if backup_shard_hosts else omit }}"
    lock: "{{ backup_lock }}"
    lock_wait: "{{ backup_lock_wait }}"
    store: "{{ __backup_there.store | default(omit, true) }}"
    identity_file: "{{ __backup_there.identity_file | default(omit, true) }}"
    identity_command: "{{ __backup_there.identity_command | default(omit, true) }}"
    recipients: "{{ __backup_there.recipients | default(omit) }}"
    metadata_recipients: "{{ __backup_there.metadata_recipients | default(omit) }}"
    show_names: "{{ __backup_there.show_names | default(omit) }}"
    lock_days: "{{ __backup_there.lock_days | default(omit) }}"
    lock_mode: "{{ __backup_there.lock_mode | default(omit) }}"
    take_over: "{{ __backup_there.take_over | default(omit) }}"
    force: "{{ __backup_there.resend | default(omit) }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ (common_accounts | natsops.jetstream.account(__backup_account)) if common_accounts else {} }}"
  register: __backup_backed
  loop: "{{ __common_plan.decision.into }}"
  loop_control:
    loop_var: __backup_into
    label: "{{ __backup_into.1 }}"
  vars: &destination
    __backup_account: "{{ __backup_into.1 }}"
    __backup_entry: "{{ backup_copies | selectattr('dest', 'eq', __backup_into.0) | first | default({}) }}"
    __backup_keys:
      identity_file: "{{ backup_identity_file }}"
      identity_command: "{{ backup_identity_command }}"
      store: "{{ __backup_entry.store | default(backup_store, true) }}"
    # Without a directory, each place gets a backup of its own.
    __backup_there: "{{ (__backup_entry | combine(__backup_keys)) if 'others' in __common_plan.facts else {} }}"
  # One account must not stop the others. The report names the failures.
  failed_when: false

- name: Back up the account JWTs, and record uncovered accounts
  natsops.jetstream.runbook_accounts:
    operation: save
    repository: "{{ __backup_into.0 }}"
    with_streams: "{{ __common_plan.decision.with_streams }}"
    backed_up: >-
      {{ dict(__backup_reached | map(attribute='__backup_into.1') | zip(__backup_reached | map(attribute='account'))) }}
    # A run for some accounts must not report the others as uncovered.
    accounts: "{{ common_accounts + jetstream_accounts | default([], true) }}"
    credentials_dir: "{{ jetstream_credentials_dir | default(omit, true) }}"
    ignore: "{{ backup_ignore_accounts }}"
    store: "{{ __backup_there.store | default(omit, true) }}"
    identity_file: "{{ __backup_there.identity_file | default(omit, true) }}"
    identity_command: "{{ __backup_there.identity_command | default(omit, true) }}"
    recipients: "{{ __backup_there.recipients | default(omit) }}"
    metadata_recipients: "{{ __backup_there.metadata_recipients | default(omit) }}"
    lock_days: "{{ __backup_there.lock_days | default(omit) }}"
    lock_mode: "{{ __backup_there.lock_mode | default(omit) }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ backup_system or {} }}"
  register: __backup_recorded
  loop: "{{ __common_plan.decision.record_in | zip | list }}"
  loop_control:
    loop_var: __backup_into
    label: "{{ __backup_into.0 }}"
  vars:
    <<: *destination
    __backup_reached: >-
      {{ __backup_backed.results | selectattr('__backup_into.0', 'eq', __backup_into.0) | selectattr('account', 'defined') | list }}
  failed_when: false
