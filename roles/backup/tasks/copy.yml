---
- name: Copy new backup sets off-site
  natsops.jetstream.jetstream_backup_copy:
    path: "{{ __common_plan.paths.repository }}"
    accounts: "{{ __common_plan.facts.accounts }}"
    dest: "{{ __backup_place }}"
    recipients: "{{ __backup_copy.recipients | default([]) }}"
    metadata_recipients: "{{ __backup_copy.metadata_recipients | default([]) }}"
    show_names: "{{ __backup_copy.show_names | default(omit) }}"
    store: "{{ __backup_copy.store | default(backup_store, true) }}"
    shard_hosts: "{{ backup_shard_hosts }}"
    shard_host: "{{ backup_shard_host if backup_shard_hosts else omit }}"
    shard_run: "{{ __common_plan.facts.run }}"
    shard_failed: "{{ __common_plan.facts.accounts | reject('in', __backup_fresh) | list }}"
    lock_days: "{{ __backup_copy.lock_days | default(omit) }}"
    lock_mode: "{{ __backup_copy.lock_mode | default(omit) }}"
    take_over: "{{ __backup_copy.take_over | default(omit) }}"
    resend: "{{ __backup_copy.resend | default(omit) }}"
    identity_file: "{{ backup_identity_file or omit }}"
    identity_command: "{{ backup_identity_command or omit }}"
    given_up: "{{ __common_plan.decision.labels + (__backup_empty | map('regex_replace', '$', ' > *') | list) }}"
    critical_warnings: "{{ backup_critical_warnings }}"
    accept_warnings: "{{ backup_accept_warnings }}"
  register: __backup_copied
  # Not over the entries: Ansible shows what it loops over, and they have logins.
  loop: "{{ __common_plan.facts.places }}"
  loop_control:
    loop_var: __backup_place
  # One place must not stop the others. The report names the failures.
  failed_when: false
  vars:
    # A backup that failed for some streams can still have made a set, which says so itself.
    __backup_with_set: "{{ __backup_backed.results | selectattr('set', 'defined') | list }}"
    __backup_fresh: >-
      {{ (__backup_with_set | selectattr('changed') | list + __backup_with_set | rejectattr('error', 'defined') | list)
      | map(attribute='__backup_into.1') | list }}
    __backup_empty: >-
      {{ __backup_with_set | rejectattr('streams') | map(attribute='__backup_into.1')
      | select('in', __common_plan.decision.emptied) | list }}
    __backup_copy: "{{ backup_copies | selectattr('dest', 'eq', __backup_place) | first }}"
