---
- name: Find out what the loss of a site would cost
  ansible.builtin.import_playbook: natsops.jetstream.assess
  vars:
    assess_simulate_loss: ["tag:region:east", "tag:region:west"]
