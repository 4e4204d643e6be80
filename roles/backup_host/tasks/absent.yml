---
- name: Remove the units
  ansible.builtin.import_tasks: remove_units.yml
  vars:
    __backup_host_unwanted: "{{ __backup_host_installed_units }}"

- name: Remove the programs, the configuration and the credentials
  ansible.builtin.file:
    path: "{{ item }}"
    state: absent
  loop: "{{ __backup_host_created + [__backup_host_record] }}"
  diff: false

- name: Remove their directories if they are empty
  ansible.builtin.command:
    argv: [rmdir, --ignore-fail-on-non-empty, "{{ item }}"]
    removes: "{{ item }}"
  loop: ["{{ __backup_host_paths.launcher | dirname }}", "{{ backup_host_path }}", "{{ backup_host_config_path }}"]
  when: __backup_host_paths.launcher in __backup_host_created

- name: Say what stays
  ansible.builtin.debug:
    msg: Backups, reports and encryption keys stay, and so does the user {{ backup_host_user }}, who owns them.
