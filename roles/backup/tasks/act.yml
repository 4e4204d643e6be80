---
- name: Back up what changed
  natsops.jetstream.jetstream_account_backup:
    path: "{{ backup_repository }}/{{ __backup_account | natsops.jetstream.directory }}"
    sets: true
    streams: "{{ backup_streams }}"
    exclude: "{{ __common_plan.decision.exclude[__backup_account] }}"
    verify: "{{ backup_verify }}"
    parallel: "{{ backup_parallel }}"
    mode: "{{ backup_mode }}"
    chain_max: "{{ backup_chain_max }}"
    allow_empty: "{{ __backup_account in __common_plan.decision.emptied }}"
    given_up: "{{ __common_plan.decision.given_up[__backup_account] | default([]) }}"
    critical_warnings: "{{ backup_critical_warnings }}"
    accept_warnings: "{{ backup_accept_warnings }}"
    shard_hosts: "{{ backup_shard_hosts }}"
    shard_host: "{{ backup_shard_host if backup_shard_hosts else omit }}"
    lock: "{{ backup_lock }}"
    lock_wait: "{{ backup_lock_wait }}"
    result_file: none
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ (backup_accounts | natsops.jetstream.account(__backup_account)) if backup_accounts else {} }}"
  register: __backup_backed
  loop: "{{ __common_plan.facts.accounts }}"
  loop_control:
    loop_var: __backup_account
  # One account must not stop the others. The report names the failures.
  failed_when: false
