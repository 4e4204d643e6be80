---
# Options: roles/verify/meta/argument_specs.yml; guide: docs/verify.md
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Verify the latest backups
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Verify the latest backups
      ansible.builtin.import_role:
        name: natsops.jetstream.verify
        rolespec_validate: false
