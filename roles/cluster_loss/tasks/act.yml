---
- name: Restore
  ansible.builtin.import_role:
    name: natsops.jetstream.common
    tasks_from: restore
    rolespec_validate: false
  vars:
    common_accounts: "{{ cluster_loss_accounts }}"
    common_system: "{{ cluster_loss_system }}"
