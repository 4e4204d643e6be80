---
- name: Back up changed streams in all clusters
  ansible.builtin.import_playbook: natsops.jetstream.backup
