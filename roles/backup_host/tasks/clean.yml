---
- name: Find installed configuration files and collection versions
  ansible.builtin.find:
    paths: ["{{ __backup_host_paths.config }}", "{{ __backup_host_paths.releases }}"]
    file_type: any
    hidden: true
    excludes: [ansible.cfg, "{{ __backup_host_stamp | basename }}"]
  register: __backup_host_found
  when: __backup_host_created is truthy

# A running job holds a lock on its version, which then stays until the next run of the role.
- name: Remove old versions and configuration files
  ansible.builtin.command:
    argv: "{{ ['flock', '--nonblock', '--conflict-exit-code=75', item] + (['true'] if ansible_check_mode else ['rm', '-r', item]) }}"
  loop: "{{ __backup_host_found.files | default([]) | map(attribute='path') | reject('in', __backup_host_current) | list }}"
  vars:
    __backup_host_current: >-
      {{ [__backup_host_plan.release, __backup_host_plan.venv] + __backup_host_plan.configuration | list
         + __backup_host_plan.files | map(attribute='duplicate') | list }}
  register: __backup_host_removed
  check_mode: false
  changed_when: __backup_host_removed.rc == 0
  failed_when: __backup_host_removed.rc not in [0, 75]

- name: Remove unused credentials and binaries
  ansible.builtin.file:
    path: "{{ item }}"
    state: absent
  loop: "{{ __backup_host_managed | difference(__backup_host_in_use) }}"

- name: Record the remaining managed files
  ansible.builtin.copy:
    content: "{{ __backup_host_managed | select('in', __backup_host_in_use) | list | to_nice_json }}\n"
    dest: "{{ __backup_host_record }}"
    mode: "0600"
  when: __backup_host_managed is not subset(__backup_host_in_use)
