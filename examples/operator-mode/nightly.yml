---
# The backup comes first: Ansible skips everything after a playbook that fails.
- name: Back up what has changed
  ansible.builtin.import_playbook: natsops.jetstream.backup

# The cluster state that this saves shows later what a dead server held.
- name: Look for losses and risks
  ansible.builtin.import_playbook: natsops.jetstream.assess
