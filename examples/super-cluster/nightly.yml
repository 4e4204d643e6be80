---
- name: Back up what has changed, in all clusters
  ansible.builtin.import_playbook: natsops.jetstream.backup
