---
- name: Verify
  hosts: localhost
  gather_facts: false
  vars_files: ["{{ dead }}"]
  tasks:
    - name: Check the services
      ansible.builtin.include_tasks: ../shared/tasks/services.yml
      vars:
        fenced: ["{{ worn }}"]

    - name: Check that the server has kept its store
      ansible.builtin.find:
        paths: "{{ hostvars[worn].jetstream_store_dir }}"
        file_type: any
      delegate_to: "{{ worn }}"
      register: listed
      failed_when: listed.files | map(attribute='path') | map('basename') != ['jetstream']

    - name: Ask the servers themselves
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [members]
          - [peers, ORDERS]

    - name: Check that the server is out
      ansible.builtin.assert:
        that:
          - did.results[0].stdout | from_json == ['n1', 'n2', 'n3', 'n4'] | difference([worn]) | sort
          - did.results[1].stdout | from_json == ['n1', 'n2', 'n3', 'n4'] | difference([worn]) | sort
        quiet: true

    - name: Assess after the full repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        messages: {APP > ORDERS: 30, APP > ALONE: 10}
