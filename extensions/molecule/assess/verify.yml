---
- name: Verify
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Ask the servers themselves
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [peers, ORDERS]
          - [peers, ALONE]

    - name: Hold that the dead server had a copy of the one, and the other alone
      ansible.builtin.assert:
        that:
          - did.results[0].stdout | from_json == ['n1', 'n2']
          - did.results[1].stdout | from_json == []
        quiet: true

    - name: Assess during the fault
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [member_dead n3, stream_only_on_dead_server APP > ALONE]
        messages: {APP > ORDERS: 30}

    - name: Start the server with a new disk
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [wipe, n3]
          - [start, n3]
          - [settle, ORDERS, ALONE]

    - name: Assess after the wrong repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [stream_behind APP > ALONE]
        messages: {APP > ORDERS: 30, APP > ALONE: 0}

    - name: Read the picture
      ansible.builtin.slurp:
        src: "{{ jetstream_reports }}/latest-picture.json"
      register: picture

    - name: Hold that the picture of before is kept
      ansible.builtin.assert:
        that: (picture.content | b64decode | from_json).streams | selectattr('stream', 'eq', 'ALONE') | map(attribute='messages') == [10]
        quiet: true

    - name: Restore
      ansible.builtin.include_role:
        name: natsops.jetstream.restore
      vars:
        restore_account: APP
        restore_on_conflict: replace_empty

    - name: Assess after the full repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        messages: {APP > ORDERS: 30, APP > ALONE: 10}
