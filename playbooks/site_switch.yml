---
# Options: roles/site_switch/meta/argument_specs.yml; guide: docs/sites.md#switchover
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Switch over to the standby site without data loss
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Switch over to the standby site without data loss
      ansible.builtin.import_role:
        name: natsops.jetstream.site_switch
        rolespec_validate: false
