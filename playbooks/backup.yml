---
# Options: roles/backup/meta/argument_specs.yml; guide: docs/backup.md
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Back up JetStream accounts
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Back up JetStream accounts
      ansible.builtin.import_role:
        name: natsops.jetstream.backup
        rolespec_validate: false
