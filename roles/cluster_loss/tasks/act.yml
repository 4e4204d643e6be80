---
- name: Restore
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: restore
    rolespec_validate: false
  vars:
    common_accounts: "{{ cluster_loss_accounts }}"
    common_system: "{{ cluster_loss_system }}"
    common_place:
      store: "{{ cluster_loss_store }}"
      identity_file: "{{ cluster_loss_identity_file }}"
      identity_command: "{{ cluster_loss_identity_command }}"
