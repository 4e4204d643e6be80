---
- name: Back up streams that exist only on a survivor
  natsops.jetstream.jetstream_stream_backup:
    stream: "{{ __quorum_loss_stream.stream }}"
    path: "{{ __common_plan.paths.save_path }}/{{ __quorum_loss_stream.account | natsops.jetstream.directory }}/{{ __quorum_loss_name }}"
    consumers: false
    store: "{{ quorum_loss_store or omit }}"
    identity_file: "{{ quorum_loss_identity_file or omit }}"
    identity_command: "{{ quorum_loss_identity_command or omit }}"
  module_defaults:
    group/natsops.jetstream.jetstream: >-
      {{ common_accounts | natsops.jetstream.account(__quorum_loss_entry, quorum_loss_system) }}
  register: __quorum_loss_saved
  # A problem of this host or the store can be corrected, so it stops the run. A server that cannot give a snapshot must not prevent the rescue.
  failed_when: __quorum_loss_saved.fatal or __quorum_loss_saved.error | default('') is match('path_|no_space|file_|locked|store_|wrong_key')
  loop: "{{ __common_plan.decision.save }}"
  loop_control:
    loop_var: __quorum_loss_stream
    label: "{{ __quorum_loss_stream.account }} > {{ __quorum_loss_stream.stream }}"
  vars:
    __quorum_loss_name: "{{ 'safety' if '://' in __common_plan.paths.save_path else __quorum_loss_stream.stream }}"
    __quorum_loss_entry: "{{ __common_plan.facts.entries[__quorum_loss_stream.account] }}"
