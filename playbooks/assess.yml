---
# Options: roles/assess/meta/argument_specs.yml; guide: docs/repair.md#assess
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Assess a cluster and its backups
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Assess a cluster and its backups
      ansible.builtin.import_role:
        name: natsops.jetstream.assess
        rolespec_validate: false
