---
- name: Restore all backups into a private server, and compare every message
  ansible.builtin.import_playbook: natsops.jetstream.drill
