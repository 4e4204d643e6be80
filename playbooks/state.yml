---
# Options: roles/state/meta/argument_specs.yml; guide: docs/state.md#the-playbook
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Detect configuration drift and apply the declared state
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Detect configuration drift and apply the declared state
      ansible.builtin.import_role:
        name: natsops.jetstream.state
        rolespec_validate: false
