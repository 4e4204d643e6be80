---
- name: Make streams, back them up, lose the server that holds one alone, and start it with a new disk
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Fill two
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [create, ORDERS, 3, 30]
          - [create, ALONE, 1, 10]
          - [peers, ALONE]

    - name: Learn how to reach the servers
      ansible.builtin.include_vars: "{{ state }}"

    - name: Note which server will be lost
      ansible.builtin.copy:
        content: "{{ {'lost': did.results[2].stdout | from_json | first} | to_json }}"
        dest: "{{ dead }}"
        mode: "0600"

    - name: Back up
      ansible.builtin.include_role:
        name: natsops.jetstream.backup

    - name: Learn it
      ansible.builtin.include_vars: "{{ dead }}"

    - name: Kill it, and lose its disk
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [kill, "{{ lost }}"]
          - [wipe, "{{ lost }}"]

    - name: Assess during the fault
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: ["member_dead {{ lost }}", stream_only_on_dead_server APP > ALONE]
        messages: {APP > ORDERS: 30}

    - name: Start it with a new disk
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [start, "{{ lost }}"]
          - [settle, ORDERS, ALONE]

    - name: Assess after the wrong repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [stream_behind APP > ALONE]
        messages: {APP > ORDERS: 30, APP > ALONE: 0}

    - name: Lose it again
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [kill, "{{ lost }}"]
          - [wipe, "{{ lost }}"]
