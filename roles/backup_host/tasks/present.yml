---
- name: Check the schedules, the files and Python
  ansible.builtin.import_tasks: preflight.yml

- name: Create the service user and its directories
  ansible.builtin.import_tasks: user.yml

# The lock waits for the trial of a run whose controller was lost.
- name: Create an empty staging directory
  ansible.builtin.shell: >-
    install -d -m 700 {{ __backup_host_staging }} &&
    flock --timeout {{ __backup_host_patience }} --conflict-exit-code 75 {{ __backup_host_staging }} find {{ __backup_host_staging }} -mindepth 1 -delete
  register: __backup_host_emptied
  changed_when: false
  failed_when: __backup_host_emptied.rc not in [0, 75]
  when: not ansible_check_mode

- name: Fail if another run keeps the staging directory
  ansible.builtin.fail:
    msg: >-
      Another run of this role has locked {{ __backup_host_paths.staging }} for {{ __backup_host_patience }} s. The installed
      jobs are unchanged. Find its process with lslocks, wait for it or stop it, then run this playbook again.
  when: __backup_host_emptied.rc | default(0) == 75

- name: Stage, test and install the new files
  block:
    - name: Stage the proxy settings for the downloads
      ansible.builtin.copy:
        src: "{{ __backup_host_checked.with_proxy }}"
        dest: "{{ __backup_host_with_proxy }}"
        mode: "0700"
      diff: false
      changed_when: false
      when: __backup_host_with_proxy is truthy and not ansible_check_mode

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

- name: Fail if the test could not start
  ansible.builtin.fail:
    msg: The new configuration was not installed. {{ __backup_host_switched.timeout }}
  when: __backup_host_switched.timeout is defined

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
  natsops.jetstream.runbook_schedule:
    show: >-
      The optional library {{ item.item }} is not installed, so large jobs need more time or space. pip reported:
      {{ item.stderr_lines | select('match', 'ERROR') | list | first | default('exit status ' ~ item.rc) }}
  loop: "{{ __backup_host_accelerators.results | selectattr('rc', 'defined') | selectattr('rc') | list }}"
  loop_control:
    label: "{{ item.item }}"

- name: Show the scheduled jobs
  natsops.jetstream.runbook_schedule:
    show: "{{ __backup_host_schedules + __backup_host_followers + __backup_host_plan.notices + ([] if __backup_host_booted else [__backup_host_idle]) }}"
  vars:
    __backup_host_schedules: >-
      {{ __backup_host_timers | zip(__backup_host_plan.units | selectattr('kind', 'eq', 'timer') | map(attribute='schedule')) | map('join', ': ') | list }}
    __backup_host_idle: NO TIMER IS RUNNING, because systemd is not running on this host. Enabled units start when it boots with systemd.
