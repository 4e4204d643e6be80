---
- name: Test jetstream_peer_remove
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ setup_nats_logins.jetstream_system }}"
  block:
    - name: Create a replicated stream
      ansible.builtin.command: "{{ setup_nats_do }} create ORDERS 3 20"
      changed_when: true

    - name: Wait for its replicas
      ansible.builtin.command: "{{ setup_nats_do }} settle ORDERS"
      changed_when: true

    - name: Make another server the meta leader, which has a refusal of its own
      natsops.jetstream.jetstream_leader_stepdown:
        preferred: n1

    - name: Remove a live server
      natsops.jetstream.jetstream_peer_remove:
        peer: n4
        accounts: "{{ setup_nats_logins.jetstream_accounts }}"
      register: refused
      ignore_errors: true

    - name: Kill that server
      ansible.builtin.command: "{{ setup_nats_do }} kill n4"
      changed_when: true

    - name: Wait for a meta leader
      ansible.builtin.command: "{{ setup_nats_do }} settle"
      changed_when: true

    - name: Remove it in check mode
      natsops.jetstream.jetstream_peer_remove:
        peer: n4
        accounts: "{{ setup_nats_logins.jetstream_accounts }}"
      register: planned
      check_mode: true

    - name: List the members before the removal
      ansible.builtin.command: "{{ setup_nats_do }} members"
      register: before
      changed_when: false

    - name: Remove it
      natsops.jetstream.jetstream_peer_remove:
        peer: n4
        accounts: "{{ setup_nats_logins.jetstream_accounts }}"
      register: first

    - name: Remove it again
      natsops.jetstream.jetstream_peer_remove:
        peer: n4
        accounts: "{{ setup_nats_logins.jetstream_accounts }}"
      register: second

    - name: List the members after the removal
      ansible.builtin.command: "{{ setup_nats_do }} members"
      register: after
      changed_when: false

    - name: List the replicas
      ansible.builtin.command: "{{ setup_nats_do }} peers ORDERS"
      register: replicas
      changed_when: false

    - name: Count the messages
      ansible.builtin.command: "{{ setup_nats_do }} count ORDERS"
      register: counted
      changed_when: false

    - name: Check the results
      ansible.builtin.assert:
        that:
          - refused.error == 'server_online'
          - planned is changed
          - before.stdout | from_json | length == 4
          - first is changed
          - second is not changed
          - after.stdout | from_json == ['n1', 'n2', 'n3']
          - replicas.stdout | from_json == ['n1', 'n2', 'n3']
          - counted.stdout == '20'
