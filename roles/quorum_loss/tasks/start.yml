---
- name: Save data that exists only on the survivors
  ansible.builtin.import_tasks: save.yml

- name: Start the dead servers under their original names
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: steps
    rolespec_validate: false

- name: Restore streams that existed only on the dead servers
  ansible.builtin.import_tasks: restore.yml
