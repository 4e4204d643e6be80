---
# Back up first, because Ansible skips everything after a failed playbook.
- name: Back up changed streams
  ansible.builtin.import_playbook: natsops.jetstream.backup

# assess saves the cluster state, which lists each server's streams if a server is lost later.
- name: Check for data loss and risks
  ansible.builtin.import_playbook: natsops.jetstream.assess
