---
# Runs on the backup host, and fails if its configuration must not replace a working one.
- name: Test the configuration of the scheduled jobs
  hosts: localhost
  gather_facts: false
  tasks:
    # A backup only warns of this login, but assess needs it.
    - name: Log in to the system account
      natsops.jetstream.jetstream_cluster_info:
        streams: false
        sample_interval: 0
      module_defaults:
        group/natsops.jetstream.jetstream: "{{ __backup_host_system }}"
      vars:
        __backup_host_system: "{{ assess_system | default(jetstream_system | default({})) }}"
      register: __backup_host_login
      failed_when: __backup_host_login.error | default('permission_denied') != 'permission_denied'
      when: __backup_host_system is truthy

    - name: Take a backup
      ansible.builtin.import_role:
        name: natsops.jetstream.backup
        rolespec_validate: false
