---
- name: Take servers out of a cluster for good
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: steps
    rolespec_validate: false
