---
# Options: roles/archive/meta/argument_specs.yml; guide: docs/backup.md#the-archive
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Archive the new messages of an account
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Archive the new messages of an account
      ansible.builtin.import_role:
        name: natsops.jetstream.archive
        rolespec_validate: false
