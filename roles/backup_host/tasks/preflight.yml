---
- name: Validate the schedules with systemd
  ansible.builtin.command:
    argv: "{{ ['systemd-analyze', 'calendar', '--'] + __backup_host_calendars | default(['daily'], true) }}"
  vars:
    __backup_host_calendars: "{{ __backup_host_checked.units | selectattr('kind', 'eq', 'timer') | map(attribute='schedule') | list }}"
  register: __backup_host_calendar
  check_mode: false
  changed_when: false
  failed_when: false

- name: Require systemd and valid schedules
  ansible.builtin.fail:
    msg: >-
      Cannot validate the schedules. The host needs systemd, and each schedule must be a calendar expression that
      matches a time in the future, such as "*-*-* 02:00". Nothing was changed. {{ __backup_host_calendar.stderr or
      __backup_host_calendar.stdout or __backup_host_calendar.msg }}
  when: __backup_host_calendar.rc != 0 or 'never' in __backup_host_calendar.stdout

- name: Check for conflicting and missing files
  vars:
    __backup_host_claimed: >-
      {{ __backup_host_paths.values() | list + [__backup_host_unit_path]
         | product(__backup_host_checked.units | map(attribute='name') | reject('in', __backup_host_installed_units)) | map('path_join') | list }}
    __backup_host_foreign: "{{ __backup_host_claimed | intersect(__backup_host_existing) | difference(__backup_host_created) }}"
  block:
    - name: Check which files exist
      ansible.builtin.stat:
        path: "{{ item }}"
        follow: true
        get_checksum: false
      loop: "{{ __backup_host_claimed | reject('in', __backup_host_created) | list + __backup_host_checked.files | map(attribute='path') | list }}"
      register: __backup_host_stats

    - name: Refuse to overwrite unmanaged files
      ansible.builtin.fail:
        msg: >-
          This role did not create {{ __backup_host_foreign | sort | join(', ') }} and does not overwrite unmanaged
          files. Move each listed path elsewhere and run the playbook again. Nothing was changed.
      when: __backup_host_foreign is truthy

- name: Fail if a configured file is missing
  ansible.builtin.fail:
    msg: >-
      {{ item.variable }} refers to {{ item.path }}, which does not exist on {{ inventory_hostname }}. Create the file,
      or set its content in backup_host_files, from a vault or with lookup('file', inventory_dir ~ '/NAME').
      Nothing was changed.
  loop: "{{ __backup_host_checked.files | rejectattr('path', 'in', __backup_host_existing + __backup_host_checked.given | list) | list }}"
  loop_control:
    label: "{{ item.path }}"

- name: Compare the files that another instance also uses
  ansible.builtin.copy:
    src: "{{ __backup_host_checked.given[item] }}"
    dest: "{{ item }}"
    owner: "{{ backup_host_user }}"
    mode: "0600"
  loop: "{{ __backup_host_checked.given | select('in', __backup_host_compared.shared) | list }}"
  register: __backup_host_shared
  check_mode: true
  diff: false

- name: Refuse to change the files of another instance
  ansible.builtin.fail:
    msg: >-
      backup_host_files would change the content, owner or mode of {{ item }}, which the instance
      {{ __backup_host_compared.shared[item] }} uses. Choose another path for this instance. Nothing was changed.
  loop: "{{ __backup_host_shared.results | select('changed') | map(attribute='item') | list }}"

- name: Find Python
  ansible.builtin.import_tasks: python.yml

- name: Install Python
  when: __backup_host_python.rc != 0 and backup_host_python is falsy
  block:
    - name: Identify the distribution
      ansible.builtin.setup:
        gather_subset: [min]

    - name: Install the package for virtual environments
      ansible.builtin.package:
        name: "{{ __backup_host_python_packages[ansible_facts.os_family] | default('python3') }}"
        update_cache: true
      # Without python3-apt, the module fails in check mode.
      when: not ansible_check_mode

    - name: Find the newly installed Python
      ansible.builtin.include_tasks: python.yml

- name: Require Python
  ansible.builtin.fail:
    msg: >-
      The jobs need Python 3.10 or newer with the venv and ensurepip modules (the python3-venv package on Debian).
      Install it and set backup_host_python to its path.
  when: __backup_host_python.rc != 0 and (backup_host_python is truthy or not ansible_check_mode)
