---
- name: Simulate the loss of each site
  ansible.builtin.import_playbook: natsops.jetstream.assess
  vars:
    assess_simulate_loss: ["tag:region:east", "tag:region:west"]
