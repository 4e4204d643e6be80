---
- name: Check whether systemd is running
  ansible.builtin.stat:
    path: /run/systemd/system
  register: __backup_host_systemd

- name: Find previously installed systemd units
  ansible.builtin.find:
    paths: "{{ __backup_host_unit_path }}"
    patterns: [natsops-*.service, natsops-*.timer]
    contains: "{{ __backup_host_header | regex_escape }}"
  register: __backup_host_unit_files

- name: Check for a list of managed files
  ansible.builtin.stat:
    path: "{{ __backup_host_record }}"
  register: __backup_host_record_file

- name: Read the list of managed files
  ansible.builtin.slurp:
    src: "{{ __backup_host_record }}"
  register: __backup_host_recorded
  when: __backup_host_record_file.stat.exists

- name: Read the configuration of the installed instances
  ansible.builtin.command:
    argv: [sh, -s, "{{ __backup_host_unit_path }}"]
    stdin: "{{ lookup('ansible.builtin.file', 'instances.sh') }}"
  register: __backup_host_instances
  check_mode: false
  changed_when: false
  no_log: true

- name: Refuse to end or mix their backups
  natsops.jetstream.runbook_schedule:
    compare: true
  register: __backup_host_compared
