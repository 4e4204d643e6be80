---
# Options: roles/replace_disks/meta/argument_specs.yml; guide: docs/repair.md#replace_disks
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Replace server disks one at a time
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Replace server disks one at a time
      ansible.builtin.import_role:
        name: natsops.jetstream.replace_disks
        rolespec_validate: false
