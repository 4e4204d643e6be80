---
# Options: roles/site_switch/meta/argument_specs.yml; guide: docs/sites.md#switch-on-purpose
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Switch streams to the standby site without loss
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Switch streams to the standby site without loss
      ansible.builtin.import_role:
        name: natsops.jetstream.site_switch
        rolespec_validate: false
