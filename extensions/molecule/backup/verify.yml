---
- name: Verify
  hosts: localhost
  gather_facts: false
  vars_files: ["{{ state }}"]
  tasks:
    - name: Look what there is
      ansible.builtin.stat:
        path: "{{ jetstream_repository }}/{{ item }}/stream.arc.s2"
      loop: [APP/latest/ORDERS, OTHER/latest/EVENTS]
      register: archives

    - name: Find the sets
      ansible.builtin.find:
        paths: "{{ jetstream_repository }}/APP"
        file_type: directory
      register: sets

    - name: Hold that each stream is there, and that the second run made no set
      ansible.builtin.assert:
        that:
          - archives.results | map(attribute='stat.exists') is all
          - sets.matched == 1
        quiet: true

    - name: Assess after the full backup
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        messages: {APP > ORDERS: 30, OTHER > EVENTS: 10}
