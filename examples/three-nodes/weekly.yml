---
- name: Restore the backups into a temporary nats-server and compare every message
  ansible.builtin.import_playbook: natsops.jetstream.drill
