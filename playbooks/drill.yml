---
# Options: roles/drill/meta/argument_specs.yml; guide: docs/verify.md#restore-drills
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Run a restore drill
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Run a restore drill
      ansible.builtin.import_role:
        name: natsops.jetstream.drill
        rolespec_validate: false
