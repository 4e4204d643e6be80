---
- name: Test jetstream_stream_backup
  module_defaults:
    group/natsops.jetstream.jetstream: "{{ setup_nats_app }}"
  block:
    - name: Create a stream
      ansible.builtin.command: "{{ setup_nats_do }} create ORDERS 1 20"
      changed_when: true

    - name: Back it up in check mode
      natsops.jetstream.jetstream_stream_backup:
        stream: ORDERS
        path: "{{ setup_nats_directory.path }}/backup"
      register: planned
      check_mode: true

    - name: Back up a stream that does not exist
      natsops.jetstream.jetstream_stream_backup:
        stream: NONE
        path: "{{ setup_nats_directory.path }}/backup"
      register: refused
      ignore_errors: true

    - name: Inspect the destination
      ansible.builtin.stat:
        path: "{{ setup_nats_directory.path }}/backup"
      register: untouched

    - name: Back it up
      natsops.jetstream.jetstream_stream_backup:
        stream: ORDERS
        path: "{{ setup_nats_directory.path }}/backup"
      register: first

    - name: Back it up again
      natsops.jetstream.jetstream_stream_backup:
        stream: ORDERS
        path: "{{ setup_nats_directory.path }}/backup"
      register: second

    - name: Delete the stream
      ansible.builtin.command: "{{ setup_nats_do }} delete ORDERS"
      changed_when: true

    - name: Restore it
      natsops.jetstream.jetstream_stream_restore:
        path: "{{ setup_nats_directory.path }}/backup"

    - name: Count its messages
      ansible.builtin.command: "{{ setup_nats_do }} count ORDERS"
      register: counted
      changed_when: false

    - name: Check the results
      ansible.builtin.assert:
        that:
          - planned is changed
          - refused.error == 'stream_not_found'
          - not untouched.stat.exists
          - first is changed
          - second is not changed
          - counted.stdout == '20'
