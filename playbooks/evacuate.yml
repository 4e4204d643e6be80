---
# Options: roles/evacuate/meta/argument_specs.yml; guide: docs/repair.md#evacuate
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Evacuate a running server before maintenance
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Evacuate a running server before maintenance
      ansible.builtin.import_role:
        name: natsops.jetstream.evacuate
        rolespec_validate: false
