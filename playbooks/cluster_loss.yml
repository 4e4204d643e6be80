---
# Options: roles/cluster_loss/meta/argument_specs.yml; guide: docs/restore.md#restore-a-cluster
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Restore entire accounts into an empty cluster
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Restore entire accounts into an empty cluster
      ansible.builtin.import_role:
        name: natsops.jetstream.cluster_loss
        rolespec_validate: false
