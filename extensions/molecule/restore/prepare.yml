---
- name: Make streams, back them up, lose both, and mend only the looks of it
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Fill two
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [create, ORDERS, 1, 30]
          - [create, EVENTS, 1, 10]

    - name: Back up
      ansible.builtin.include_tasks: ../shared/tasks/backup.yml

    - name: Lose both
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [delete, ORDERS]
          - [delete, EVENTS]

    - name: Assess during the fault
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [stream_lost APP > ORDERS, stream_lost APP > EVENTS]

    - name: Create one anew by hand, so that its publishers are content
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [create, ORDERS, 1, 0]

    - name: Assess after the wrong repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [stream_behind APP > ORDERS, stream_lost APP > EVENTS]
        messages: {APP > ORDERS: 0}
