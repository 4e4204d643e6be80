---
# Guide: docs/automation.md#workflows
- name: Read the inventory
  ansible.builtin.import_playbook: common/inventory.yml

# AWX treats a job failure as handled if another job follows. This job has no successor, so it fails the workflow.
- name: Fail a workflow that continued after a failed job
  hosts: "{{ found_natsops_hosts }}"
  gather_facts: false
  vars_files: [common/hosts.yml]
  tasks:
    - name: Fail the workflow
      ansible.builtin.fail:
        msg: An earlier job in this workflow failed. See that job's output for the cause.
