---
- name: Back up new messages continuously
  natsops.jetstream.jetstream_account_archive:
    path: "{{ __archive_into }}/{{ __common_plan.decision.account | natsops.jetstream.directory }}"
    streams: "{{ archive_streams }}"
    exclude: "{{ archive_exclude }}"
    interval: "{{ archive_interval }}"
    duration: "{{ archive_duration }}"
    chain_max: "{{ archive_chain_max }}"
    metrics: "{{ archive_metrics or omit }}"
    lock: "{{ archive_lock }}"
    lock_wait: "{{ archive_lock_wait }}"
    store: "{{ __archive_entry.store | default(archive_store, true) | default(omit, true) }}"
    identity_file: "{{ archive_identity_file or omit }}"
    identity_command: "{{ archive_identity_command or omit }}"
    recipients: "{{ __archive_entry.recipients | default(omit) }}"
    metadata_recipients: "{{ __archive_entry.metadata_recipients | default(omit) }}"
    show_names: "{{ __archive_entry.show_names | default(omit) }}"
    lock_days: "{{ __archive_entry.lock_days | default(omit) }}"
    lock_mode: "{{ __archive_entry.lock_mode | default(omit) }}"
    take_over: "{{ __archive_entry.take_over | default(omit) }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ (common_accounts | natsops.jetstream.account(__common_plan.decision.account)) if common_accounts else {} }}"
  register: __archive_followed
  vars:
    __archive_into: "{{ __common_plan.facts.repository | regex_replace('/+$', '') }}"
    __archive_entry: "{{ archive_copies | selectattr('dest', 'match', __archive_into | regex_escape ~ '/*$') | first | default({}) }}"
  # The report says what failed.
  failed_when: false
