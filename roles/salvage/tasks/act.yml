---
- name: Initialize the step results
  ansible.builtin.set_fact:
    __common_steps: {}
    __salvage_saved: {}
    __salvage_held: {}
    __salvage_removed: {}
    __salvage_recovered: {}

- name: Fence the server
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: steps
    rolespec_validate: false

- name: Back up the streams from the dead server's disk
  natsops.jetstream.jetstream_salvage:
    store_dir: "{{ salvage_store }}"
    path: "{{ __common_plan.facts.path }}"
    server_binary: "{{ salvage_server_binary }}"
    account_names: "{{ __common_plan.facts.account_names }}"
    encryption_key: "{{ salvage_encryption_key or omit }}"
    cipher: "{{ salvage_cipher }}"
    store: "{{ salvage_repository_store or omit }}"
    identity_file: "{{ salvage_identity_file or omit }}"
    identity_command: "{{ salvage_identity_command or omit }}"
  register: __salvage_saved

- name: Block publishers on streams that need a restore
  natsops.jetstream.jetstream_account_hold:
    path: "{{ __common_plan.facts.path }}/{{ item | natsops.jetstream.directory }}"
    placement: "{{ salvage_placement or omit }}"
    store: "{{ salvage_repository_store or omit }}"
    identity_file: "{{ salvage_identity_file or omit }}"
    identity_command: "{{ salvage_identity_command or omit }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ common_accounts | natsops.jetstream.account(item, salvage_system) }}"
  register: __salvage_held
  failed_when:
    - __salvage_held.error is defined
    - __salvage_held.error != 'path_not_found'
  loop: "{{ __common_plan.facts.directories | list }}"
  when: __common_plan.decision.action == 'remove'

- name: Remove the server and wait for the streams to replicate
  natsops.jetstream.jetstream_peer_remove:
    peer: "{{ __common_plan.decision.server }}"
    accept_loss_of: "{{ __common_plan.decision.accepted }}"
    accounts: "{{ common_accounts }}"
    wait_timeout: "{{ salvage_wait_timeout }}"
  register: __salvage_removed
  when: __common_plan.decision.action == 'remove'

- name: Recreate lost streams that the cluster did not reassign
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: recreate
    rolespec_validate: false

- name: Restore the salvaged streams
  natsops.jetstream.jetstream_account_recover:
    path: "{{ __common_plan.facts.path }}/{{ item | natsops.jetstream.directory }}"
    placement: "{{ salvage_placement or omit }}"
    store: "{{ salvage_repository_store or omit }}"
    identity_file: "{{ salvage_identity_file or omit }}"
    identity_command: "{{ salvage_identity_command or omit }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ common_accounts | natsops.jetstream.account(item, salvage_system) }}"
  register: __salvage_recovered
  failed_when:
    - __salvage_recovered.error is defined
    - __salvage_recovered.error != 'path_not_found'
  loop: "{{ __common_plan.facts.directories | list }}"
