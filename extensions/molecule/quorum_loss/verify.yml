---
- name: Verify
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Ask the servers themselves, and write
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [members]
          - [publish, ORDERS, 5]

    - name: Hold that the survivor leads alone
      ansible.builtin.assert:
        that: did.results[0].stdout | from_json == ['n1']
        quiet: true

    - name: Add servers for those that are gone
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [add]
          - [add]
          - [settle, ORDERS]

    - name: Assess after the full repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        messages: {APP > ORDERS: 35}
