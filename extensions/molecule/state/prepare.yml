---
- name: Declare an account, lose its stream, and create it again without its messages
  hosts: localhost
  gather_facts: false
  vars_files: ["{{ state }}"]
  tasks:
    - name: Fill one
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [create, ORDERS, 1, 30]

    - name: Back up
      ansible.builtin.include_tasks: ../shared/tasks/backup.yml

    - name: Write the account into a file
      natsops.jetstream.jetstream_account_export:
        path: "{{ molecule_ephemeral_directory }}/declared/APP.yml"
      module_defaults:
        group/natsops.jetstream.jetstream: "{{ jetstream_accounts | natsops.jetstream.account('APP') }}"

    - name: Lose it
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [delete, ORDERS]

    - name: Assess during the fault
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [stream_lost APP > ORDERS]

    - name: Make the account as declared, which brings no messages back
      ansible.builtin.include_role:
        name: natsops.jetstream.state
      vars:
        state_account: APP
        state_declared: "{{ molecule_ephemeral_directory }}/declared"
        state_confirm: [APP]

    - name: Assess after the wrong repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [stream_behind APP > ORDERS]
        messages: {APP > ORDERS: 0}
