---
- name: Check the schedules, the files and Python
  ansible.builtin.import_tasks: preflight.yml

- name: Create the service user and its directories
  ansible.builtin.import_tasks: user.yml

- name: Stage, test and install the new files
  block:
    # The lock waits for the trial of a run whose controller was lost.
    - name: Create an empty staging directory
      ansible.builtin.shell: >-
        install -d -m 700 {{ __backup_host_staging }} && flock {{ __backup_host_staging }} find {{ __backup_host_staging }} -mindepth 1 -delete
      changed_when: false
      when: not ansible_check_mode

    - name: Download nats-server
      ansible.builtin.include_tasks: server.yml
      when: backup_host_server_url is truthy

    - name: Stage the credentials, the configuration and the units
      ansible.builtin.import_tasks: configure.yml

    - name: Install the libraries and this collection beside those in use
      ansible.builtin.import_tasks: install.yml

    - name: Switch to the staged files
      ansible.builtin.import_tasks: switch.yml

  always:
    - name: Remove the staging directory
      ansible.builtin.file:
        path: "{{ __backup_host_paths.staging }}"
        state: absent
      diff: false
      changed_when: false

- name: Fail if the test failed
  ansible.builtin.fail:
    msg: >-
      The new configuration was not installed, because the first backup failed. The installed jobs and their alerts are
      unchanged. Fix the cause and run this playbook again. {{ __backup_host_error }}
  vars:
    __backup_host_output: "{{ __backup_host_switched.output.splitlines() }}"
  when: __backup_host_switched.failed | default(false)

- name: Start the timers
  ansible.builtin.import_tasks: units.yml

- name: Take a first backup and start the continuous backups
  ansible.builtin.import_tasks: first_backup.yml

- name: Remove obsolete files
  ansible.builtin.import_tasks: clean.yml

- name: Show the accelerators that could not be installed
  ansible.builtin.debug:
    msg: >-
      The optional library {{ item.item }} is not installed, so large jobs need more time or space. pip reported:
      {{ item.stderr_lines | select('match', 'ERROR') | list | first | default('exit status ' ~ item.rc) }}
  loop: "{{ __backup_host_accelerators.results | selectattr('rc', 'defined') | selectattr('rc') | list }}"
  loop_control:
    label: "{{ item.item }}"

- name: Show the scheduled jobs
  ansible.builtin.debug:
    msg: "{{ __backup_host_schedules + __backup_host_followers + __backup_host_plan.notices + ([] if __backup_host_booted else [__backup_host_idle]) }}"
  vars:
    __backup_host_schedules: >-
      {{ __backup_host_timers | zip(__backup_host_plan.units | selectattr('kind', 'eq', 'timer') | map(attribute='schedule')) | map('join', ': ') | list }}
    __backup_host_idle: NO TIMER IS RUNNING, because systemd is not running on this host. Enabled units start when it boots with systemd.
