---
- name: Restore
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: restore
    rolespec_validate: false
  vars:
    common_system: "{{ restore_system }}"
    common_place:
      store: "{{ restore_store }}"
      identity_file: "{{ restore_identity_file }}"
      identity_command: "{{ restore_identity_command }}"
