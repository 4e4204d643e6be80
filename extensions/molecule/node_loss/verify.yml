---
- name: Verify
  hosts: localhost
  gather_facts: false
  vars_files: ["{{ dead }}"]
  tasks:
    - name: Reboot the host, which must not bring the removed server back
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [power-off, "{{ lost }}"]
          - [power-on, "{{ lost }}"]

    - name: Check the services
      ansible.builtin.include_tasks: ../shared/tasks/services.yml
      vars:
        fenced: ["{{ lost }}"]

    - name: Ask the servers themselves
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [members]
          - [peers, ORDERS]

    - name: Hold that the dead server is out
      ansible.builtin.assert:
        that:
          - did.results[0].stdout | from_json == ['n1', 'n2', 'n3', 'n4'] | difference([lost]) | sort
          - did.results[1].stdout | from_json == ['n1', 'n2', 'n3', 'n4'] | difference([lost]) | sort
        quiet: true

    - name: Assess after the full repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        messages: {APP > ORDERS: 30, APP > ALONE: 10}
