---
- name: Copy the survivors' store directories and fence the dead servers
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: steps
    rolespec_validate: false

# Servers end a rescue after 5 minutes. So the rescue of an earlier run may be over.
- name: Lower the quorum so that the survivors can elect a leader
  natsops.jetstream.jetstream_meta_rescue:
    confirmed_dead: "{{ __common_plan.decision.dead }}"
    last_picture: "{{ quorum_loss_last_picture or omit }}"
    backups: "{{ __common_plan.facts.rescue_options.backups }}"
    place: "{{ __common_plan.facts.rescue_options.place or omit }}"
    accept_stale: "{{ quorum_loss_accept_stale }}"
    store: "{{ quorum_loss_store or omit }}"
    identity_file: "{{ quorum_loss_identity_file or omit }}"
    identity_command: "{{ quorum_loss_identity_command or omit }}"
  register: __quorum_loss_rescued

- name: Block publishers on streams that need a restore
  natsops.jetstream.jetstream_account_hold:
    path: "{{ __common_plan.paths.repository }}/{{ __common_plan.facts.directories[item] | natsops.jetstream.directory }}"
    last_picture: "{{ __common_plan.facts.last_picture or omit }}"
    placement: "{{ quorum_loss_placement or omit }}"
    store: "{{ quorum_loss_store or omit }}"
    identity_file: "{{ quorum_loss_identity_file or omit }}"
    identity_command: "{{ quorum_loss_identity_command or omit }}"
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ common_accounts | natsops.jetstream.account(item, quorum_loss_system) }}"
  register: __quorum_loss_held
  failed_when:
    - __quorum_loss_held.error is defined
    - __quorum_loss_held.error != 'path_not_found'
  loop: "{{ __common_plan.facts.directories | list }}"

- name: Remove the dead servers
  natsops.jetstream.jetstream_peer_remove:
    peer: "{{ item }}"
    # Without a leader the plan cannot list the losses, and says so.
    accept_data_loss: "{{ not __common_plan.decision.led }}"
    accept_loss_of: "{{ __common_plan.decision.accepted }}"
    accounts: "{{ common_accounts }}"
    # The saved cluster state covers accounts without a login. A plan that lists losses must have had the same sources.
    last_picture: "{{ (quorum_loss_last_picture if __common_plan.decision.led else __common_plan.facts.last_picture) or omit }}"
    wait_timeout: "{{ quorum_loss_wait_timeout }}"
    store: "{{ quorum_loss_store or omit }}"
    identity_file: "{{ quorum_loss_identity_file or omit }}"
    identity_command: "{{ quorum_loss_identity_command or omit }}"
  register: __quorum_loss_removed
  loop: "{{ __common_plan.decision.dead }}"

- name: Restore streams that existed only on the dead servers
  ansible.builtin.import_tasks: restore.yml
