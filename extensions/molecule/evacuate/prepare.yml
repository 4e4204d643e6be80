---
- name: Make streams, back them up, stop a server that was not emptied, and start it with a new disk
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

    - name: Note which server holds one alone
      ansible.builtin.copy:
        content: "{{ {'worn': did.results[2].stdout | from_json | first} | to_json }}"
        dest: "{{ dead }}"
        mode: "0600"

    - name: Learn it
      ansible.builtin.include_vars: "{{ dead }}"

    - name: Back up
      ansible.builtin.include_role:
        name: natsops.jetstream.backup

    - name: Stop it for its maintenance, without emptying it first
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [stop, "{{ worn }}"]

    - name: Assess during the fault
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: ["member_dead {{ worn }}", stream_only_on_dead_server APP > ALONE]
        messages: {APP > ORDERS: 30}

    - name: Start it with a new disk
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [wipe, "{{ worn }}"]
          - [start, "{{ worn }}"]
          - [settle, ORDERS, ALONE]

    - name: Assess after the wrong repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [stream_behind APP > ALONE]
        messages: {APP > ORDERS: 30, APP > ALONE: 0}
