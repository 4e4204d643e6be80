---
- name: Stage the files in backup_host_files
  ansible.builtin.copy:
    src: "{{ __backup_host_checked.given[item] }}"
    dest: "{{ item if ansible_check_mode else __backup_host_staging ~ item | hash('sha256') }}"
    owner: "{{ __backup_host_owner }}"
    group: "{{ __backup_host_group }}"
    mode: "0600"
  loop: "{{ __backup_host_checked.given | list }}"
  diff: false
  register: __backup_host_staged
  changed_when: ansible_check_mode and __backup_host_staged.changed

- name: Check which credentials the service user can read
  ansible.builtin.command:
    argv: "{{ __backup_host_as_user + (['test', '-x', item | dirname] if item in __backup_host_checked.given else ['test', '-r', item]) }}"
    expand_argument_vars: false
  loop: "{{ __backup_host_checked.files | map(attribute='path') | list }}"
  register: __backup_host_readable
  check_mode: false
  changed_when: false
  failed_when: false
  when: __backup_host_has_user and (item in __backup_host_existing or not ansible_check_mode)

- name: Check whether the service user can run nats-server
  ansible.builtin.command:
    argv: "{{ (__backup_host_as_user if __backup_host_has_user else []) + [__backup_host_checked.server, '--version'] }}"
    chdir: /
  register: __backup_host_server
  check_mode: false
  changed_when: false
  failed_when: false
  when: __backup_host_checked.server is truthy

- name: Build the configuration
  natsops.jetstream.runbook_schedule:
    unreadable: "{{ __backup_host_readable.results | selectattr('rc', 'defined') | selectattr('rc') | map(attribute='item') | list }}"
    has_server: "{{ __backup_host_server.rc | default(0) == 0 }}"
    python: "{{ __backup_host_python.stdout }}"
    compare: true
  register: __backup_host_plan

- name: Create the directory for copied keys
  ansible.builtin.file:
    path: "{{ item }}"
    state: directory
    mode: "0751"
  loop: "{{ __backup_host_plan.files | selectattr('is_key') | map(attribute='duplicate') | select | map('dirname') | list }}"
  register: __backup_host_keys

- name: Stage copies of credentials that the service user cannot read
  ansible.builtin.copy:
    src: "{{ __backup_host_plan.given[item.path] | default(item.path) }}"
    remote_src: "{{ item.path not in __backup_host_plan.given }}"
    dest: "{{ item.duplicate if ansible_check_mode else __backup_host_staging ~ item.duplicate | hash('sha256') }}"
    owner: "{{ __backup_host_owner }}"
    group: "{{ __backup_host_group }}"
    mode: "0600"
  loop: "{{ __backup_host_plan.files | selectattr('duplicate') | list }}"
  loop_control:
    label: "{{ item.path }}"
  diff: false
  register: __backup_host_staged
  changed_when: ansible_check_mode and __backup_host_staged.changed
  # Check mode does not create their directories.
  when: not ansible_check_mode or (__backup_host_created is truthy and not __backup_host_keys.changed)

- name: Stage the configuration
  ansible.builtin.copy:
    src: "{{ __backup_host_plan.configuration[item] }}"
    dest: "{{ item if ansible_check_mode else __backup_host_staging ~ item | hash('sha256') }}"
    # Root runs pip, so the service user must not choose what it installs.
    owner: "{{ 'root' if item | basename == 'requirements.txt' else __backup_host_owner }}"
    group: "{{ __backup_host_group }}"
    mode: "0600"
  loop: "{{ __backup_host_plan.configuration | list }}"
  diff: false
  register: __backup_host_staged
  changed_when: ansible_check_mode and __backup_host_staged.changed

- name: Stage the launchers and the Ansible configuration
  ansible.builtin.template:
    src: "{{ item.path | basename }}.j2"
    dest: "{{ item.path if ansible_check_mode else __backup_host_staging ~ item.path | hash('sha256') }}"
    mode: "{{ item.mode }}"
  loop: "{{ __backup_host_templates }}"
  loop_control:
    label: "{{ item.path }}"
  register: __backup_host_staged
  changed_when: ansible_check_mode and __backup_host_staged.changed

- name: Stage the systemd units
  ansible.builtin.template:
    src: natsops.{{ item.kind }}.j2
    dest: "{{ __backup_host_unit if ansible_check_mode else __backup_host_staging ~ __backup_host_unit | hash('sha256') }}"
    mode: "0644"
  vars:
    __backup_host_unit: "{{ __backup_host_unit_path }}/{{ item.name }}"
  loop: "{{ __backup_host_plan.units }}"
  loop_control:
    label: "{{ item.name }}"
  register: __backup_host_staged
  changed_when: ansible_check_mode and __backup_host_staged.changed
