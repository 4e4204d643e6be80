---
- name: Write the files in backup_host_files
  ansible.builtin.copy:
    src: "{{ __backup_host_checked.given[item] }}"
    dest: "{{ item }}"
    owner: "{{ __backup_host_owner }}"
    group: "{{ __backup_host_group }}"
    mode: "0600"
    # Older backups need a key that is replaced.
    backup: "{{ item not in __backup_host_credentials }}"
  loop: "{{ __backup_host_checked.given | list }}"
  diff: false

- name: Check which credentials the service user can read
  ansible.builtin.command:
    argv: "{{ __backup_host_as_user + ['test', '-r', item] }}"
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
  register: __backup_host_plan

- name: Create the directory for copied keys
  ansible.builtin.file:
    path: "{{ item }}"
    state: directory
    group: "{{ __backup_host_group }}"
    mode: "0750"
  loop: "{{ __backup_host_plan.files | selectattr('is_key') | map(attribute='duplicate') | select | map('dirname') | list }}"
  register: __backup_host_keys

- name: Copy credentials that the service user cannot read
  ansible.builtin.copy:
    src: "{{ item.path }}"
    remote_src: true
    dest: "{{ item.duplicate }}"
    owner: "{{ __backup_host_owner }}"
    group: "{{ __backup_host_group }}"
    mode: "0600"
    backup: "{{ item.is_key }}"
  loop: "{{ __backup_host_plan.files | selectattr('duplicate') | list }}"
  loop_control:
    label: "{{ item.path }}"
  diff: false
  # Check mode does not create their directories.
  when: not ansible_check_mode or (__backup_host_created is truthy and not __backup_host_keys.changed)

- name: Write the configuration
  ansible.builtin.copy:
    src: "{{ __backup_host_plan.configuration[item] }}"
    dest: "{{ item }}"
    # Root runs pip, so the service user must not choose what it installs.
    owner: "{{ 'root' if item | basename == 'requirements.txt' else __backup_host_owner }}"
    group: "{{ __backup_host_group }}"
    mode: "0600"
  loop: "{{ __backup_host_plan.configuration | list }}"
  diff: false

- name: Configure Ansible for the jobs
  ansible.builtin.template:
    src: ansible.cfg.j2
    dest: "{{ __backup_host_paths.config }}/ansible.cfg"
    mode: "0644"
