---
- name: Back up changed streams
  ansible.builtin.import_playbook: natsops.jetstream.backup

- name: Verify the latest backups
  ansible.builtin.import_playbook: natsops.jetstream.verify
