---
- name: Bring the pod back under its old name
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: steps
    rolespec_validate: false

- name: Restore what only this server held
  ansible.builtin.import_tasks: restore.yml
