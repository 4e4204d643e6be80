---
- name: Make streams
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Fill two
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [create, ORDERS, 1, 30]
          - [create, EVENTS, 1, 10, OTHER]

    - name: Find nats-server
      ansible.builtin.command:
        argv: ["{{ ansible_playbook_python }}", -c, import servers; print(servers.nats_server())]
      register: program
      changed_when: false

- name: Provide a nats-server for drills
  hosts: plain_hosts
  gather_facts: false
  become: true
  tasks:
    - name: Copy the program
      ansible.builtin.copy:
        src: "{{ hostvars.localhost.program.stdout }}"
        dest: /usr/local/bin/nats-server
        mode: "0755"
