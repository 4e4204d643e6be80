---
# Options: roles/site_failback/meta/argument_specs.yml; guide: docs/sites.md#failback
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Fail back to the primary site
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Fail back to the primary site
      ansible.builtin.import_role:
        name: natsops.jetstream.site_failback
        rolespec_validate: false
