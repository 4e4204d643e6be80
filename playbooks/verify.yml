---
# Options: roles/verify/meta/argument_specs.yml; guide: docs/verify.md
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Check the newest backups of accounts
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Check the newest backups of accounts
      ansible.builtin.import_role:
        name: natsops.jetstream.verify
        rolespec_validate: false
