---
# Options: roles/controller_content/meta/argument_specs.yml; guide: docs/automation.md#awx
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Install the runbooks in AWX or Automation Controller
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  roles:
    - role: natsops.jetstream.controller_content
