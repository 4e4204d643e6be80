---
# Options: roles/site_failover/meta/argument_specs.yml; guide: docs/sites.md#failover
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Fail over to the standby site
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Fail over to the standby site
      ansible.builtin.import_role:
        name: natsops.jetstream.site_failover
        rolespec_validate: false
