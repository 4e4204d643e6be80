---
- name: Check whether systemd is running
  ansible.builtin.stat:
    path: /run/systemd/system
  register: __backup_host_systemd

- name: Find the units of an earlier run
  ansible.builtin.find:
    paths: "{{ __backup_host_unit_path }}"
    patterns: [natsops-*.service, natsops-*.timer]
    contains: "{{ __backup_host_header | regex_escape }}"
  register: __backup_host_unit_files

- name: Look for the record of an earlier run
  ansible.builtin.stat:
    path: "{{ __backup_host_record }}"
  register: __backup_host_record_file

- name: Read what it has created
  ansible.builtin.slurp:
    src: "{{ __backup_host_record }}"
  register: __backup_host_recorded
  when: __backup_host_record_file.stat.exists
