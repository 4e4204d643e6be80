---
# The picture that this takes shows later what a dead server held.
- name: Look for losses and risks
  ansible.builtin.import_playbook: natsops.jetstream.assess

- name: Back up what has changed
  ansible.builtin.import_playbook: natsops.jetstream.backup
