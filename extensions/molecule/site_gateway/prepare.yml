---
- name: Mirror a site of a super-cluster, lose it while an application publishes, and start a part of it again
  hosts: localhost
  gather_facts: false
  vars_files: ["{{ state }}"]
  tasks:
    - name: Fill two streams on the first site
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [fill, ORDERS, 20]
          - [fill, EVENTS, 30]

    - name: Mirror them
      ansible.builtin.import_role:
        name: natsops.jetstream.site_setup
      vars:
        site_setup_streams: [ORDERS, EVENTS]
        site_setup_options:
          name_format: "{stream}-b"
          replicas: 3
          placement: {cluster: C1}

    - name: Back up
      ansible.builtin.include_tasks: ../shared/tasks/backup.yml

    - name: Lose the first site
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [publish-on, ORDERS]
          - [lose]

    - name: Assess during the fault
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [stream_only_on_dead_server APP > ORDERS, stream_only_on_dead_server APP > EVENTS]

    - name: Start only the server that has no streams
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [return, part]

    - name: Assess after the wrong repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [stream_only_on_dead_server APP > ORDERS, stream_only_on_dead_server APP > EVENTS]
        messages: {APP > EVENTS-b: 30}

    - name: Switch the whole site off, as the failover asks for
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [lose]
