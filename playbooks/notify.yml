---
# Options: roles/notify/meta/argument_specs.yml; guide: docs/automation.md#notifications
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Send a notification about a report or finding
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  roles:
    - role: natsops.jetstream.notify
