---
# Options: roles/quorum_loss/meta/argument_specs.yml; guide: docs/runbooks/quorum_loss.md
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

- name: Recover a cluster that has lost quorum
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Recover a cluster that has lost quorum
      ansible.builtin.import_role:
        name: natsops.jetstream.quorum_loss
        rolespec_validate: false
