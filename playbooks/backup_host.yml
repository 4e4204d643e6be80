---
# Options: roles/backup_host/meta/argument_specs.yml; guide: docs/backup_host.md
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Set up scheduled backups
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Set up scheduled backups
      ansible.builtin.import_role:
        name: natsops.jetstream.backup_host
        rolespec_validate: false
