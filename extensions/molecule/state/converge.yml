---
- name: Bring the messages back, and hold that the account is as declared
  hosts: localhost
  gather_facts: false
  vars_files: ["{{ state }}"]
  tasks:
    - name: Restore what is missing
      ansible.builtin.import_role:
        name: natsops.jetstream.restore
      vars:
        restore_account: APP
        restore_on_conflict: replace_empty

    - name: Compare with the declaration
      ansible.builtin.import_role:
        name: natsops.jetstream.state
      vars:
        state_account: APP
        state_declared: "{{ molecule_ephemeral_directory }}/declared"
        state_fail_on: [missing, extra, drifted]
