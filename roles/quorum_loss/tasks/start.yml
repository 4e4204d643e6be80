---
- name: Save what only the survivors hold
  ansible.builtin.import_tasks: save.yml

- name: Start the dead servers under their old names
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: steps
    rolespec_validate: false

- name: Restore what only they held
  ansible.builtin.import_tasks: restore.yml
