---
- name: Verify
  hosts: localhost
  gather_facts: false
  vars_files: ["{{ dead }}"]
  tasks:
    - name: Ask the servers themselves
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [peers, ORDERS]
          - [peers, ALONE]
          - [members]

    - name: Hold that the server is empty, and still a member
      ansible.builtin.assert:
        that:
          - did.results[0].stdout | from_json == ['n1', 'n2', 'n3', 'n4'] | difference([worn]) | sort
          - did.results[1].stdout | from_json | length == 1
          - worn not in did.results[1].stdout | from_json
          - did.results[2].stdout | from_json == ['n1', 'n2', 'n3', 'n4']
        quiet: true

    - name: Assess after the full repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        messages: {APP > ORDERS: 30, APP > ALONE: 10}
