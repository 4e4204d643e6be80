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

    - name: Require a backup
      block:
        - name: Take a backup
          ansible.builtin.import_role:
            name: natsops.jetstream.backup
            rolespec_validate: false

      rescue:
        # Tenants supply these files, so one of them must not block a change for all.
        - name: Accept only the failure of some accounts in jetstream_credentials_dir
          ansible.builtin.fail:
            msg: "{{ ansible_failed_result.msg }}"
          vars:
            __backup_host_rows: "{{ __common_report.content.results | default([]) | selectattr('status', 'eq', 'failed') | list }}"
            __backup_host_failed: >-
              {{ __backup_host_rows | selectattr('step', 'eq', 'back up') | map(attribute='object') | map('regex_replace', ' > .*', '') | list }}
            # A failed account also fails at each destination.
            __backup_host_other_errors: >-
              {{ [__backup_backed, __backup_copied | default({}), __backup_pruned | default({})] | map(attribute='failed_for', default=[])
                 | flatten | reject('in', __backup_host_failed) | list }}
          # Check mode cannot judge the copy or the pruning of backups that do not exist yet.
          when: >-
            __common_failure is defined
            or __backup_host_rows is falsy
            or __backup_host_failed is not subset(__common_plan.discovered.accounts | default([]) | map(attribute='name') | list)
            or __common_plan.facts.accounts is subset(__backup_host_failed)
            or (not ansible_check_mode and (__backup_host_failed is falsy or __backup_host_other_errors is truthy))
