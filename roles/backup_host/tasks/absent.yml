---
- name: Remove the systemd units
  ansible.builtin.import_tasks: remove_units.yml
  vars:
    __backup_host_unwanted: "{{ __backup_host_installed_units }}"

- name: Remove the installed software, configuration and credentials
  ansible.builtin.file:
    path: "{{ item }}"
    state: absent
  loop: "{{ __backup_host_created | reject('in', __backup_host_compared.shared) | list + [__backup_host_record] }}"
  diff: false

- name: Remove empty installation directories
  ansible.builtin.command:
    argv: [rmdir, --ignore-fail-on-non-empty, "{{ item }}"]
    removes: "{{ item }}"
  loop: ["{{ __backup_host_paths.launcher | dirname }}", "{{ __backup_host_checked.path }}", "{{ __backup_host_checked.config_path }}"]
  when: __backup_host_paths.launcher in __backup_host_created

- name: Show what was kept
  natsops.jetstream.runbook_schedule:
    show: Backups, reports, encryption keys and their owner, user {{ backup_host_user }}, are not removed.
