---
- name: Recreate lost streams that the cluster did not reassign
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: recreate
    rolespec_validate: false

- name: Restore the streams that were recreated empty
  natsops.jetstream.jetstream_account_recover:
    path: "{{ __common_plan.paths.repository }}/{{ __common_plan.facts.directories[item] | natsops.jetstream.directory }}"
    last_picture: "{{ __common_plan.facts.last_picture or omit }}"
    stale_survivors: "{{ __common_plan.facts.stale_survivors }}"
    placement: "{{ quorum_loss_placement or omit }}"
    store: "{{ quorum_loss_store or omit }}"
    identity_file: "{{ quorum_loss_identity_file or omit }}"
    identity_command: "{{ quorum_loss_identity_command or omit }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ common_accounts | natsops.jetstream.account(item, quorum_loss_system) }}"
  register: __quorum_loss_recovered
  failed_when:
    - __quorum_loss_recovered.error is defined
    - __quorum_loss_recovered.error != 'path_not_found'
  loop: "{{ __common_plan.facts.directories | list }}"
