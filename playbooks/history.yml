---
# Options: roles/history/meta/argument_specs.yml; guide: docs/restore.md#find-the-recovery-point
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Show the recovery window and the timeline
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Show the recovery window and the timeline
      ansible.builtin.import_role:
        name: natsops.jetstream.history
        rolespec_validate: false
