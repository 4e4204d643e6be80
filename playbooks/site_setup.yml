---
# Options: roles/site_setup/meta/argument_specs.yml; guide: docs/sites.md#create-the-mirrors
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Mirror streams to a standby site
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Mirror streams to a standby site
      ansible.builtin.import_role:
        name: natsops.jetstream.site_setup
        rolespec_validate: false
