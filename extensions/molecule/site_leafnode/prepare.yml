---
- name: Mirror a site, lose it while an application publishes, and start it again with empty disks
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

    - name: Back up the standby site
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
        wrong: [mirror_silent APP > ORDERS, mirror_silent APP > EVENTS]

    - name: Start its servers with empty disks, so that it answers again
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [return, empty]

    - name: Assess after the wrong repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        wrong: [mirror_missing APP > ORDERS, mirror_missing APP > EVENTS]
        messages: {APP > EVENTS: 30}
