---
- name: Archive what is new, again and again
  natsops.jetstream.jetstream_account_archive:
    path: "{{ __common_plan.paths.repository }}/{{ __common_plan.decision.account | natsops.jetstream.directory }}"
    streams: "{{ archive_streams }}"
    exclude: "{{ archive_exclude }}"
    interval: "{{ archive_interval }}"
    duration: "{{ archive_duration }}"
    chain_max: "{{ archive_chain_max }}"
    metrics: "{{ archive_metrics or omit }}"
    lock: "{{ archive_lock }}"
    lock_wait: "{{ archive_lock_wait }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ (archive_accounts | natsops.jetstream.account(__common_plan.decision.account)) if archive_accounts else {} }}"
  register: __archive_followed
  # The report says what failed.
  failed_when: false
