---
# Options: roles/site_sync/meta/argument_specs.yml; guide: docs/sites.md#create-the-mirrors
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Sync consumer positions to the standby site
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Sync consumer positions to the standby site
      ansible.builtin.import_role:
        name: natsops.jetstream.site_sync
        rolespec_validate: false
