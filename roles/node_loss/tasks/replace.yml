---
- name: Recreate the pod under its original name
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: steps
    rolespec_validate: false

- name: Restore streams that existed only on the dead server
  ansible.builtin.import_tasks: restore.yml
