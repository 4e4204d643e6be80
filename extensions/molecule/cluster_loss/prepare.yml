---
- name: Make streams, back them up, lose everything, and bring half of it back
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Fill two
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [create, ORDERS, 1, 30]
          - [create, EVENTS, 1, 10, OTHER]

    - name: Back up
      ansible.builtin.include_tasks: ../shared/tasks/backup.yml
      vars:
        accounts: [APP, OTHER]

    - name: Kill the server, and start it with an empty disk
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [kill, n1]
          - [wipe, n1]
          - [start, n1]
          - [streams]

    - name: Assess during the fault
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [stream_lost APP > ORDERS, stream_lost OTHER > EVENTS]

    - name: Restore one account, and forget the other
      natsops.jetstream.jetstream_account_restore:
        path: "{{ jetstream_repository }}/APP"
        set: latest
      module_defaults:
        group/natsops.jetstream.jetstream: "{{ jetstream_accounts | natsops.jetstream.account('APP') }}"

    - name: Assess after the partial repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [stream_lost OTHER > EVENTS]
        messages: {APP > ORDERS: 30}
