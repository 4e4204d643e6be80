---
- name: Make streams, look at them while all is well, and kill a server
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Fill two
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [create, ORDERS, 3, 30]
          - [create, ALONE, 1, 10, APP, n3]
          - [settle, ORDERS]

    - name: Learn how to reach the servers
      ansible.builtin.include_vars: "{{ state }}"

    - name: Back up
      ansible.builtin.include_role:
        name: natsops.jetstream.backup

    - name: Assess while all is well
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        messages: {APP > ORDERS: 30, APP > ALONE: 10}

    - name: Kill the server that holds a stream alone
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [kill, n3]
