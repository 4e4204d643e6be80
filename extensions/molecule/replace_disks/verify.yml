---
- name: Verify the stores
  hosts: nats_servers
  gather_facts: false
  tasks:
    - name: List the store directory
      ansible.builtin.find:
        paths: "{{ jetstream_store_dir }}"
        file_type: any
      register: listed

    - name: Check that it has the new store and one old store, which only the server can read
      ansible.builtin.assert:
        that:
          - names | map('regex_replace', '-.+', '-TIME') | sort == ['jetstream', 'jetstream.wiped-TIME']
          - listed.files | map(attribute='pw_name') | unique == ['nats']
          - listed.files | map(attribute='mode') | unique == ['0700']
        quiet: true
      vars:
        names: "{{ listed.files | map(attribute='path') | map('basename') }}"

    - name: Count the messages in the blocks of both stores
      ansible.builtin.command:
        argv: [grep, -raoF, --include=*.blk, ORDERS.x, "{{ item }}/APP/streams/ORDERS/msgs"]
      loop: "{{ listed.files | map(attribute='path') }}"
      register: subjects
      changed_when: false
      failed_when: subjects.stdout_lines | length != 30

- name: Verify the cluster
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Check the services
      ansible.builtin.include_tasks: ../shared/tasks/services.yml
      vars:
        fenced: []

    - name: Assess after the full repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        messages: {APP > ORDERS: 30, APP > ALONE: 10}
