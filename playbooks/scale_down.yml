---
# Options: roles/scale_down/meta/argument_specs.yml; guide: docs/repair.md#scale_down
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Remove servers from a cluster permanently
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Remove servers from a cluster permanently
      ansible.builtin.import_role:
        name: natsops.jetstream.scale_down
        rolespec_validate: false
