---
- name: Verify each account's latest backup set and recovery window
  natsops.jetstream.jetstream_backup_info:
    path: "{{ __common_plan.paths.repository }}/{{ __verify_account | natsops.jetstream.directory }}"
    store: "{{ verify_store or omit }}"
    identity_file: "{{ verify_identity_file or omit }}"
    identity_command: "{{ verify_identity_command or omit }}"
    as_of: "{{ verify_as_of or omit }}"
    set: latest
    recovery_window: "{{ verify_level == 'full' }}"
    verify: "{{ verify_level }}"
    max_duration: "{{ verify_max_duration if verify_level == 'full' and __common_plan.seconds.max_duration | float > 0 else omit }}"
  register: __verify_seen
  loop: "{{ __common_plan.facts.accounts }}"
  loop_control:
    loop_var: __verify_account
  # One account must not stop the others. The report names the failures.
  failed_when: false
