---
- name: Check the schedules, the files and Python
  ansible.builtin.import_tasks: preflight.yml

- name: Create the service user and its directories
  ansible.builtin.import_tasks: user.yml

# Before the configuration names it, so that a failed download leaves the jobs as they were.
- name: Download nats-server
  ansible.builtin.include_tasks: server.yml
  when: backup_host_server_url is truthy

- name: Write the credentials and the configuration
  ansible.builtin.import_tasks: configure.yml

- name: Install the libraries and this collection
  ansible.builtin.import_tasks: install.yml

- name: Install the systemd units and start the timers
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
