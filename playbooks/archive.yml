---
# Options: roles/archive/meta/argument_specs.yml; guide: docs/backup.md#continuous-backup
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Back up an account continuously
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Back up an account continuously
      ansible.builtin.import_role:
        name: natsops.jetstream.archive
        rolespec_validate: false
