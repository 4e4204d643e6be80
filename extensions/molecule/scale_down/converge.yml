---
- name: Restore what was lost, and take the server out
  hosts: localhost
  gather_facts: false
  vars_files: ["{{ state }}", "{{ dead }}"]
  tasks:
    - name: Restore what the new disk does not have
      ansible.builtin.import_role:
        name: natsops.jetstream.restore
      vars:
        restore_account: APP
        restore_on_conflict: replace_empty

    - name: Take the server out
      ansible.builtin.import_role:
        name: natsops.jetstream.scale_down
      vars:
        scale_down_servers: ["{{ worn }}"]
        scale_down_confirm: ["{{ worn }}"]
