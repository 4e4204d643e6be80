---
- name: Fence the server
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: steps
    rolespec_validate: false

- name: Block publishers on streams that need a restore
  natsops.jetstream.jetstream_account_hold:
    path: "{{ __common_plan.paths.repository }}/{{ __common_plan.facts.directories[item] | natsops.jetstream.directory }}"
    streams: "{{ __common_plan.decision.streams[item] }}"
    last_picture: "{{ __common_plan.facts.last_picture or omit }}"
    placement: "{{ node_loss_placement or omit }}"
    store: "{{ node_loss_store or omit }}"
    identity_file: "{{ node_loss_identity_file or omit }}"
    identity_command: "{{ node_loss_identity_command or omit }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ common_accounts | natsops.jetstream.account(item, node_loss_system) }}"
  register: __node_loss_held
  loop: "{{ __common_plan.decision.streams | list }}"

- name: Remove the server and wait for the streams to replicate
  natsops.jetstream.jetstream_peer_remove:
    peer: "{{ __common_plan.decision.server }}"
    accept_loss_of: "{{ __common_plan.decision.accepted }}"
    accounts: "{{ common_accounts }}"
    last_picture: "{{ __common_plan.facts.last_picture or omit }}"
    wait_timeout: "{{ node_loss_wait_timeout }}"
    store: "{{ node_loss_store or omit }}"
    identity_file: "{{ node_loss_identity_file or omit }}"
    identity_command: "{{ node_loss_identity_command or omit }}"
  register: __node_loss_removed

- name: Restore streams that existed only on the dead server
  ansible.builtin.import_tasks: restore.yml
