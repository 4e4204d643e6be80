---
- name: Back up what has changed
  ansible.builtin.import_playbook: natsops.jetstream.backup

- name: Check the newest backups
  ansible.builtin.import_playbook: natsops.jetstream.verify
