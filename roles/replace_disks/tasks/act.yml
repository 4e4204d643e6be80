---
- name: Give servers new disks, one after the other
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: steps
    rolespec_validate: false
