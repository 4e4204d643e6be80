---
- name: Refuse direct use of this role
  ansible.builtin.fail:
    msg: The common role is internal to the collection. Use a runbook role instead, such as natsops.jetstream.backup.
