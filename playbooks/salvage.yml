---
# Options: roles/salvage/meta/argument_specs.yml; guide: docs/repair.md#salvage
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Salvage single-replica streams from a dead server's disk
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Salvage single-replica streams from a dead server's disk
      ansible.builtin.import_role:
        name: natsops.jetstream.salvage
        rolespec_validate: false
