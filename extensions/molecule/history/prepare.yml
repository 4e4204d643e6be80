---
- name: Make a stream, back it up, and lose it at a time that nobody notes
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

    - name: Lose one
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [delete, ORDERS]

    - name: Assess during the fault
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [stream_lost APP > ORDERS]

    - name: Create it again by hand, with new messages
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [create, ORDERS, 1, 5]

    - name: Assess after the wrong repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [stream_recreated APP > ORDERS]
        messages: {APP > ORDERS: 5}

    - name: Back up again, so that the newest set lacks the messages
      ansible.builtin.include_tasks: ../shared/tasks/backup.yml
