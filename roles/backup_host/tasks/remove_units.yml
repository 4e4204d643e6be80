---
- name: Stop and disable obsolete systemd units
  ansible.builtin.systemd_service:
    name: "{{ item }}"
    enabled: false
    state: "{{ 'stopped' if __backup_host_booted else omit }}"
  # Each timer before its service.
  loop: "{{ __backup_host_unwanted | sort(reverse=true) }}"

- name: Delete obsolete unit files
  ansible.builtin.file:
    path: "{{ __backup_host_unit_path }}/{{ item }}"
    state: absent
  loop: "{{ __backup_host_unwanted }}"

# Not in a handler, which an interrupted run would never make up for.
- name: Reload systemd
  ansible.builtin.systemd_service:
    daemon_reload: true
  when: __backup_host_booted

- name: Reset the failed state of removed units
  ansible.builtin.command:
    # A pattern may match nothing, unlike a name.
    argv: "{{ ['systemctl', 'reset-failed'] + __backup_host_unwanted | map('regex_replace', '$', '*') | list }}"
  changed_when: false
  when: __backup_host_booted and __backup_host_unwanted is truthy
