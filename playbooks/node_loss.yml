---
# Options: roles/node_loss/meta/argument_specs.yml; guide: docs/runbooks/node_loss.md
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Repair a cluster that has lost a server
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Repair a cluster that has lost a server
      ansible.builtin.import_role:
        name: natsops.jetstream.node_loss
        rolespec_validate: false
