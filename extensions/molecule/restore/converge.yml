---
- name: Restore
  hosts: localhost
  gather_facts: false
  vars_files: ["{{ state }}"]
  tasks:
    - name: Restore what is missing of one account
      ansible.builtin.import_role:
        name: natsops.jetstream.restore
      vars:
        restore_account: APP
        restore_exclude: [CLICKS]
        restore_on_conflict: replace_empty

    - name: Merge the backup into the stream that has new messages
      ansible.builtin.import_role:
        name: natsops.jetstream.restore
      vars:
        restore_account: APP
        restore_streams: [CLICKS]
        restore_on_conflict: merge
