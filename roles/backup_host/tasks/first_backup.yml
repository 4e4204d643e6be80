---
# The stamp, unlike a handler, outlasts a failed or interrupted run.
- name: Back up once with each new configuration
  vars:
    __backup_host_inputs: >-
      {{ [__backup_host_paths.launcher] + __backup_host_plan.configuration | sort + __backup_host_plan.given | sort
         + __backup_host_plan.files | map(attribute='duplicate') | select | list }}
    __backup_host_digest: sha256sum {{ __backup_host_inputs | map('quote') | join(' ') }}
    __backup_host_due: >-
      {{ __backup_host_proven.rc != 0 or __backup_host_pip is changed or __backup_host_account is changed
         or (__backup_host_directories.results + __backup_host_accelerators.results) | select('changed') | list is truthy }}
  block:
    - name: Check whether a backup has succeeded with this configuration
      ansible.builtin.shell: test -f {{ __backup_host_stamp }} && test "$({{ __backup_host_digest }})" = "$(cat {{ __backup_host_stamp }})"
      register: __backup_host_proven
      check_mode: false
      changed_when: __backup_host_proven.rc != 0
      failed_when: false

    - name: Clear the marker of the last successful backup
      ansible.builtin.file:
        path: "{{ __backup_host_stamp }}"
        state: absent
      when: __backup_host_due

    - name: Take a backup with the timer's command
      ansible.builtin.command:
        cmd: "{{ 'sh -s ' ~ __backup_host_service if __backup_host_booted else 'env -i ' ~ __backup_host_command ~ ' natsops.jetstream.backup' }}"
        stdin: "{{ lookup('ansible.builtin.file', 'run_unit.sh') if __backup_host_booted else omit }}"
      register: __backup_host_backup
      changed_when: true
      # One account's failure must not keep the continuous backups of the others from starting.
      failed_when: false
      when: __backup_host_due and not ansible_check_mode and 'output' not in __backup_host_switched

    - name: Start the continuous backups
      ansible.builtin.systemd_service:
        name: "{{ item }}"
        state: "{{ 'restarted' if __backup_host_due else 'started' }}"
      loop: "{{ __backup_host_followers }}"
      when: __backup_host_booted and (item in __backup_host_installed_units or not ansible_check_mode)

    - name: Check whether only accounts in jetstream_credentials_dir fail
      ansible.builtin.command:
        argv: "{{ ['env', '-i', __backup_host_paths.launcher] + __backup_host_trial }}"
      register: __backup_host_retried
      changed_when: true
      failed_when: false
      when: __backup_host_backup.rc | default(0) != 0 and __backup_host_plan.credentials_dir is truthy

    - name: Fail if the first backup failed
      ansible.builtin.fail:
        msg: >-
          The jobs are installed, but the first backup failed. Fix the cause and run this playbook again. {{ __backup_host_error }}
      vars:
        __backup_host_output: "{{ __backup_host_backup.stdout_lines | default([]) + __backup_host_backup.stderr_lines | default([]) }}"
      when:
        - __backup_host_backup is not skipped and __backup_host_backup.rc | default(1) != 0
        # If no account fails outside the unit, the cause may be its sandbox.
        - __backup_host_retried.rc | default(1) != 0 or __backup_host_retried.stdout is not search('rescued=[1-9]')

    - name: Show the accounts that failed
      natsops.jetstream.runbook_schedule:
        show: The jobs are installed, but SOME ACCOUNTS ARE NOT BACKED UP. {{ __backup_host_error }}
      vars:
        __backup_host_output: "{{ (__backup_host_switched.output | default(__backup_host_retried.stdout | default(''))).splitlines() }}"
      when: __backup_host_error is match('fatal')

    - name: Record the successful backup
      ansible.builtin.shell:
        cmd: umask 077 && {{ __backup_host_digest }} > {{ __backup_host_stamp }}
        creates: "{{ __backup_host_stamp }}"
