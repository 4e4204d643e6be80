---
# Options: roles/site_status/meta/argument_specs.yml; guide: docs/sites.md#check-the-replication-lag
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Measure the standby site's replication lag
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Measure the standby site's replication lag
      ansible.builtin.import_role:
        name: natsops.jetstream.site_status
        rolespec_validate: false
