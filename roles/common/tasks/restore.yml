---
- name: Restore the streams
  natsops.jetstream.jetstream_account_restore:
    path: "{{ common_restore.options.path }}"
    system: "{{ common_system or omit }}"
    store: "{{ common_place.store or omit }}"
    identity_file: "{{ common_place.identity_file or omit }}"
    identity_command: "{{ common_place.identity_command or omit }}"
  module_defaults: &defaults
    group/natsops.jetstream.jetstream: "{{ (common_accounts | natsops.jetstream.account(common_restore.into)) if common_accounts else {} }}"
    natsops.jetstream.jetstream_account_restore: "{{ common_restore.options }}"
    natsops.jetstream.jetstream_stream_restore: "{{ common_restore.options }}"
  register: __common_restored_accounts
  loop: "{{ __common_plan.decision.restores | selectattr('kind', 'eq', 'account') | list }}"
  loop_control: &names
    loop_var: common_restore
    label: "{{ common_restore.into }}"
  # One account must not stop the others. The report names the failures.
  failed_when: false
  diff: false

- name: Restore one stream under a new name
  natsops.jetstream.jetstream_stream_restore:
    path: "{{ common_restore.options.path }}"
    system: "{{ common_system or omit }}"
    store: "{{ common_place.store or omit }}"
    identity_file: "{{ common_place.identity_file or omit }}"
    identity_command: "{{ common_place.identity_command or omit }}"
  module_defaults: *defaults
  register: __common_restored_stream
  loop: "{{ __common_plan.decision.restores | selectattr('kind', 'eq', 'stream') | list }}"
  loop_control: *names
  failed_when: false
  diff: false
