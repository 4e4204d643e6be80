---
- name: Verify
  hosts: localhost
  gather_facts: false
  vars_files: ["{{ state }}"]
  vars:
    private: "{{ (jetstream_reports ~ '/../private') | realpath }}"
  tasks:
    - name: Damage a backup on purpose
      ansible.builtin.command:
        cmd: dd if=/dev/zero of=stream.arc.s2 bs=1 seek=4 count=1 conv=notrunc status=none
        chdir: "{{ jetstream_repository }}/APP/latest/EVENTS"
      changed_when: true

    - name: Drill again, and see it fail
      block:
        - name: Drill
          ansible.builtin.include_role:
            name: natsops.jetstream.drill
          vars:
            drill_temp_path: "{{ private }}"
      rescue:
        - name: Keep what it said
          ansible.builtin.set_fact:
            said: "{{ ansible_failed_result.msg }}"

    - name: Hold that it named the backup, and only that
      ansible.builtin.assert:
        that:
          - said is search('1 of 3 backups .*APP > EVENTS .*damaged')
        quiet: true

    - name: Assess with a damaged backup
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [backup_damaged APP > EVENTS]

    - name: Back up the other streams only
      natsops.jetstream.jetstream_account_backup:
        path: "{{ jetstream_repository }}/APP"
        sets: true
        exclude: [EVENTS]
      module_defaults:
        group/natsops.jetstream.jetstream: "{{ jetstream_accounts | natsops.jetstream.account('APP') }}"

    - name: Assess after the partial repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [backup_damaged APP > EVENTS]

    - name: Back up
      ansible.builtin.include_role:
        name: natsops.jetstream.backup

    - name: Assess after the full repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        messages: {APP > ORDERS: 30, APP > EVENTS: 10, OTHER > OTHERS: 5}

    - name: Write a server that never gets ready
      ansible.builtin.copy:
        dest: "{{ jetstream_reports }}/nats-server"
        content: |
          #!/bin/sh
          [ "$1" = --version ] && exec {{ jetstream_server_binary }} --version
          exec sleep 600
        mode: "0700"

    - name: Begin a drill with it
      natsops.jetstream.jetstream_backup_drill:
        path: "{{ jetstream_repository }}"
        server_binary: "{{ jetstream_reports }}/nats-server"
        temp_path: "{{ private }}"
      async: 60
      poll: 0

    - name: Kill the module, and hold that its server ends with it
      ansible.builtin.shell:
        executable: /bin/sh
        cmd: |
          set -eu
          for attempt in $(seq 200); do
            server=$(cat natsops-private-*/pid 2>/dev/null || echo 0)
            [ "$server" -gt 1 ] && break
            sleep 0.1
          done
          module=$(cut -d ' ' -f 4 "/proc/$server/stat")
          kill -9 "$module"
          for attempt in $(seq 50); do
            [ -d "/proc/$server" ] || break
            sleep 0.1
          done
          [ ! -d "/proc/$server" ]
          ls
        chdir: "{{ private }}"
      changed_when: true
      register: left

    - name: Drill once more
      natsops.jetstream.jetstream_backup_drill:
        path: "{{ jetstream_repository }}"
        streams: [ORDERS]
        server_binary: "{{ jetstream_server_binary }}"
        temp_path: "{{ private }}"
      register: once_more

    - name: Look for what is left
      ansible.builtin.find:
        paths: "{{ private }}"
        file_type: any
        hidden: true
      register: rest

    - name: Hold that the next run cleared what the killed one left
      ansible.builtin.assert:
        that:
          - left.stdout_lines | length == 1
          - once_more.cleared | map('basename') == left.stdout_lines
          - once_more.passed
          - rest.matched == 0
        quiet: true
