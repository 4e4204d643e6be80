---
- name: Make streams, back them up, lose them, and mend only the looks of it
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Fill three
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [create, ORDERS, 1, 30]
          - [create, EVENTS, 1, 10]
          - [create, CLICKS, 1, 20]

    - name: Back up
      ansible.builtin.include_tasks: ../shared/tasks/backup.yml

    - name: Lose them
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [delete, ORDERS]
          - [delete, EVENTS]
          - [delete, CLICKS]

    - name: Assess during the fault
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [stream_lost APP > ORDERS, stream_lost APP > EVENTS, stream_lost APP > CLICKS]

    - name: Create two anew by hand, so that their publishers are content. One gets new messages
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [create, ORDERS, 1, 0]
          - [create, CLICKS, 1, 5]

    - name: Assess after the wrong repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [stream_behind APP > ORDERS, stream_lost APP > EVENTS, stream_recreated APP > CLICKS]
        messages: {APP > ORDERS: 0, APP > CLICKS: 5}
