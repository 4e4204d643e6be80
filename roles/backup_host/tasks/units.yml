---
- name: Remove obsolete units and reload systemd
  ansible.builtin.import_tasks: remove_units.yml
  vars:
    __backup_host_unwanted: "{{ __backup_host_installed_units | difference(__backup_host_plan.units | map(attribute='name') | list) }}"

- name: Enable the units and start the timers
  ansible.builtin.systemd_service:
    name: "{{ item }}"
    enabled: true
    state: "{{ 'started' if __backup_host_booted and item in __backup_host_timers else omit }}"
  loop: "{{ __backup_host_timers + __backup_host_followers }}"
  when: item in __backup_host_installed_units or not ansible_check_mode
