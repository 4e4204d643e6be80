---
- name: Prune old off-site copies
  natsops.jetstream.jetstream_backup_prune:
    path: "{{ __backup_old.0 | regex_replace('/+$', '') }}/{{ __backup_old.1 | natsops.jetstream.directory }}"
    store: "{{ __backup_copy.store | default(backup_store, true) }}"
    keep_last: "{{ __backup_copy.keep.last | default(omit) }}"
    keep_days: "{{ __backup_copy.keep.days | default(omit) }}"
    keep_within: "{{ __backup_copy.keep.within | default(omit) }}"
    keep_recovery_window: "{{ __backup_copy.keep.recovery_window | default(omit) }}"
    keep_hourly: "{{ __backup_copy.keep.hourly | default(omit) }}"
    keep_daily: "{{ __backup_copy.keep.daily | default(omit) }}"
    keep_weekly: "{{ __backup_copy.keep.weekly | default(omit) }}"
    keep_monthly: "{{ __backup_copy.keep.monthly | default(omit) }}"
    keep_yearly: "{{ __backup_copy.keep.yearly | default(omit) }}"
  register: __backup_thinned
  loop: "{{ (__backup_there | product(__common_plan.facts.accounts) | list + __backup_direct) | selectattr(0, 'in', __common_plan.facts.thinned) | list }}"
  loop_control:
    loop_var: __backup_old
  when:
    - __backup_old.1 not in __common_plan.decision.unpruned
    # An account whose first backup has failed has no copy.
    - >-
      __backup_old.1 not in __backup_copied.results | default([]) | selectattr('__backup_place', 'eq', __backup_old.0)
      | map(attribute='accounts') | flatten | rejectattr('newest') | map(attribute='account')
  failed_when: false
  vars:
    __backup_copy: "{{ backup_copies | selectattr('dest', 'eq', __backup_old.0) | first }}"
    # In check mode, the first copy does not exist, so there is nothing to delete.
    __backup_there: >-
      {{ __backup_copied.results | default([]) | rejectattr('error', 'defined')
      | rejectattr('changed', 'in', [true] if ansible_check_mode else []) | map(attribute='__backup_place') }}
    __backup_direct: >-
      {{ __backup_backed.results | rejectattr('error', 'defined') | selectattr('set', 'defined') | selectattr('set')
      | map(attribute='__backup_into') | selectattr(0, 'in', __common_plan.facts.others | default([])) | list }}

- name: Prune old backup sets
  natsops.jetstream.jetstream_backup_prune:
    path: "{{ __common_plan.facts.repository | regex_replace('/+$', '') }}/{{ __backup_account | natsops.jetstream.directory }}"
    store: "{{ (__backup_entry.store | default(backup_store, true)) if 'others' in __common_plan.facts else omit }}"
    # A host that shares the work sends only its newest set.
    copies: "{{ [] if backup_shard_hosts else __common_plan.facts.places }}"
    keep_last: "{{ __backup_keep.last | default(omit) }}"
    keep_days: "{{ __backup_keep.days | default(omit) }}"
    keep_within: "{{ __backup_keep.within | default(omit) }}"
    keep_recovery_window: "{{ __backup_keep.recovery_window | default(omit) }}"
    keep_hourly: "{{ __backup_keep.hourly | default(omit) }}"
    keep_daily: "{{ __backup_keep.daily | default(omit) }}"
    keep_weekly: "{{ __backup_keep.weekly | default(omit) }}"
    keep_monthly: "{{ __backup_keep.monthly | default(omit) }}"
    keep_yearly: "{{ __backup_keep.yearly | default(omit) }}"
  register: __backup_pruned
  loop: "{{ __backup_good | map(attribute='__backup_into.1') | select('in', __common_plan.decision.keep) | list }}"
  loop_control:
    loop_var: __backup_account
  when: __backup_account not in __common_plan.decision.unpruned
  failed_when: false
  vars:
    __backup_keep: "{{ __common_plan.decision.keep[__backup_account] }}"
    # In check mode, the first set does not exist, so there is nothing to delete.
    __backup_good: >-
      {{ __backup_backed.results | rejectattr('error', 'defined') | selectattr('set', 'defined') | selectattr('set')
      | selectattr('__backup_into.0', 'eq', __common_plan.facts.repository) }}
    __backup_entry: "{{ backup_copies | selectattr('dest', 'eq', __common_plan.facts.repository) | first | default({}) }}"

- name: Prune old account records
  natsops.jetstream.runbook_accounts:
    operation: prune
    repository: "{{ __backup_place }}"
    keep: "{{ __common_plan.decision.keep_records[__backup_place] }}"
    store: "{{ __backup_entry.store | default(backup_store, true) }}"
    lock_days: "{{ __backup_entry.lock_days | default(omit) }}"
  register: __backup_old_records
  loop: "{{ (__backup_saved + __backup_sent) | select('in', __common_plan.decision.keep_records) | list if __backup_saved else [] }}"
  loop_control:
    loop_var: __backup_place
  failed_when: false
  vars:
    __backup_saved: >-
      {{ __backup_recorded.results | selectattr('prunable', 'defined') | selectattr('prunable') | map(attribute='__backup_into.0') | list }}
    __backup_sent: "{{ __backup_copied.results | default([]) | rejectattr('error', 'defined') | map(attribute='__backup_place') | list }}"
    __backup_entry: "{{ backup_copies | selectattr('dest', 'eq', __backup_place) | first | default({}) }}"
