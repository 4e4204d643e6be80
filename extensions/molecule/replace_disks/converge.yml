---
- name: Restore what was lost, and replace all disks
  hosts: localhost
  gather_facts: false
  vars_files: ["{{ state }}"]
  tasks:
    - name: Restore what the new disk does not have
      ansible.builtin.import_role:
        name: natsops.jetstream.restore
      vars:
        restore_account: APP
        restore_on_conflict: replace_empty

    - name: Replace the disks
      ansible.builtin.import_role:
        name: natsops.jetstream.replace_disks
      vars:
        replace_disks_confirm: [n1, n2, n3]
