---
- name: Test jetstream_account_restore
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ setup_nats_app }}"
  block:
    - name: Create a stream
      ansible.builtin.command: "{{ setup_nats_do }} create ORDERS 1 20"
      changed_when: true

    - name: Create another stream
      ansible.builtin.command: "{{ setup_nats_do }} create EVENTS 1 5"
      changed_when: true

    - name: Back up the account
      natsops.jetstream.jetstream_account_backup:
        path: "{{ setup_nats_directory.path }}/backup"

    - name: Delete one stream
      ansible.builtin.command: "{{ setup_nats_do }} delete ORDERS"
      changed_when: true

    - name: Restore in check mode
      natsops.jetstream.jetstream_account_restore:
        path: "{{ setup_nats_directory.path }}/backup"
      register: planned
      check_mode: true

    - name: List the streams
      ansible.builtin.command: "{{ setup_nats_do }} streams"
      register: untouched
      changed_when: false

    - name: Restore
      natsops.jetstream.jetstream_account_restore:
        path: "{{ setup_nats_directory.path }}/backup"
      register: first

    - name: Restore again
      natsops.jetstream.jetstream_account_restore:
        path: "{{ setup_nats_directory.path }}/backup"
      register: second

    - name: Count the restored messages
      ansible.builtin.command: "{{ setup_nats_do }} count ORDERS"
      register: restored
      changed_when: false

    - name: Delete the other stream
      ansible.builtin.command: "{{ setup_nats_do }} delete EVENTS"
      changed_when: true

    - name: Create it with other messages
      ansible.builtin.command: "{{ setup_nats_do }} create EVENTS 1 2"
      changed_when: true

    - name: Restore over it
      natsops.jetstream.jetstream_account_restore:
        path: "{{ setup_nats_directory.path }}/backup"
      register: refused
      ignore_errors: true

    - name: Count its messages
      ansible.builtin.command: "{{ setup_nats_do }} count EVENTS"
      register: kept
      changed_when: false

    - name: Check the results
      ansible.builtin.assert:
        that:
          - planned is changed
          - untouched.stdout | from_json == ['EVENTS']
          - first is changed
          - second is not changed
          - restored.stdout == '20'
          - refused is failed
          - refused is not changed
          - refused.error == 'stream_exists'
          - kept.stdout == '2'
