---
- name: Create the job templates, workflows and schedules in AWX
  ansible.builtin.import_playbook: natsops.jetstream.controller_content
