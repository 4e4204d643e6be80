---
- name: Put job templates, workflows and schedules into the controller
  ansible.builtin.import_playbook: natsops.jetstream.controller_content
