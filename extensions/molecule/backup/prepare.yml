---
- name: Make streams, and back up one account of two
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Fill two
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [create, ORDERS, 1, 30]
          - [create, EVENTS, 1, 10, OTHER]

    - name: Assess while nothing is backed up
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [no_backups]

    - name: Back up one account, and forget the other
      ansible.builtin.include_tasks: ../shared/tasks/backup.yml

    - name: Assess after the partial backup
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [backup_missing OTHER > EVENTS]
