---
- name: Find the recovery point, and merge it
  hosts: localhost
  gather_facts: false
  vars_files: ["{{ state }}"]
  tasks:
    - name: Show the timeline
      ansible.builtin.import_role:
        name: natsops.jetstream.history

    - name: Take the recovery point from its report
      ansible.builtin.set_fact:
        losses: "{{ (lookup('ansible.builtin.file', newest) | from_json).details.timeline | selectattr('open_loss') | list }}"
      vars:
        newest: "{{ query('ansible.builtin.fileglob', jetstream_reports ~ '/history-*.json') | max }}"

    - name: Merge the backup of that time
      when: losses | length > 0  # the merge closes the loss, so a second run has none
      ansible.builtin.include_role:
        name: natsops.jetstream.restore
      vars:
        restore_account: APP
        restore_streams: [ORDERS]
        restore_before: "{{ losses[0].recovery_point }}"
        restore_on_conflict: merge
