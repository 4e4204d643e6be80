---
- name: Make a stream, back it up, lose two of three servers, and bring one back for a while
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Fill one
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [create, ORDERS, 3, 30]
          - [settle, ORDERS]

    - name: Learn how to reach the servers
      ansible.builtin.include_vars: "{{ state }}"

    - name: Back up
      ansible.builtin.include_role:
        name: natsops.jetstream.backup

    - name: Lose the quorum
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [kill, n2]
          - [kill, n3]

    - name: Assess during the fault
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [meta_quorum_lost n2, meta_quorum_lost n3, stream_quorum_lost APP > ORDERS]

    - name: Start one of them again
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [start, n2]

    - name: Assess after the partial repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [member_dead n3]
        messages: {APP > ORDERS: 30}

    - name: Lose it again
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [kill, n2]
