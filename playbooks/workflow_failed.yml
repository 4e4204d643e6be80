---
# Guide: docs/automation.md#workflows
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

# AWX counts a failed job as handled if another one follows it. This job has no successor, so it fails its workflow.
- name: Fail a workflow that has continued after a failed job
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Fail the workflow
      ansible.builtin.fail:
        msg: An earlier job of this workflow has failed. See its output.
