---
# Options: roles/restore/meta/argument_specs.yml; guide: docs/restore.md
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Restore streams from the repository
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Restore streams from the repository
      ansible.builtin.import_role:
        name: natsops.jetstream.restore
        rolespec_validate: false
