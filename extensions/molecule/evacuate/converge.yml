---
- name: Restore what was lost, and empty the server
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

    - name: Empty the server
      ansible.builtin.import_role:
        name: natsops.jetstream.evacuate
      vars:
        evacuate_server: "{{ worn }}"
        evacuate_confirm: "{{ worn }}"
