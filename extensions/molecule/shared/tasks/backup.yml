---
# Tasks: back up `accounts`, by default APP, without the role: most scenarios are about something else.
- name: Learn how to reach the servers
  ansible.builtin.include_vars: "{{ state }}"

- name: Back up
  natsops.jetstream.jetstream_account_backup:
    path: "{{ jetstream_repository }}/{{ item }}"
    sets: true
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ jetstream_accounts | natsops.jetstream.account(item) }}"
  loop: "{{ accounts | default(['APP']) }}"
