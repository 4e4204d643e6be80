---
- name: Make streams, lose the server that holds one alone, but not its disk, and remove the server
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

    - name: Find the program of the servers
      ansible.builtin.stat:
        path: "/proc/{{ servers.n1.pid }}/exe"
      register: program

    - name: Note which server will be lost, and its disk
      ansible.builtin.copy:
        content: "{{ {'lost': one, 'store': servers[one].store, 'program': program.stat.lnk_source} | to_json }}"
        dest: "{{ dead }}"
        mode: "0600"
      vars:
        one: "{{ did.results[2].stdout | from_json | first }}"

    - name: Learn it
      ansible.builtin.include_vars: "{{ dead }}"

    - name: Back up
      ansible.builtin.include_role:
        name: natsops.jetstream.backup

    - name: Write what no backup has, and kill the server
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [publish, ALONE, 5]
          - [kill, "{{ lost }}"]

    - name: Assess during the fault
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: ["member_dead {{ lost }}", stream_only_on_dead_server APP > ALONE]
        messages: {APP > ORDERS: 30}

    - name: Remove it from the cluster, which creates the stream anew, empty
      natsops.jetstream.jetstream_peer_remove:
        peer: "{{ lost }}"
        accept_data_loss: true
        accounts: "{{ jetstream_accounts }}"
      module_defaults:
        group/natsops.jetstream.jetstream: "{{ jetstream_system }}"

    - name: Assess after the wrong repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [stream_behind APP > ALONE]
        messages: {APP > ORDERS: 30, APP > ALONE: 0}
