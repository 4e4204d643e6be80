---
- name: Check whether the service user exists
  ansible.builtin.command:
    argv: [id, "{{ backup_host_user }}"]
  register: __backup_host_id
  check_mode: false
  changed_when: false
  failed_when: false

- name: Create the service group
  ansible.builtin.group:
    name: "{{ backup_host_user }}"
    system: true
  when: __backup_host_id.rc != 0

- name: Create the service user
  ansible.builtin.user:
    name: "{{ backup_host_user }}"
    system: true
    create_home: false
    group: "{{ backup_host_user if __backup_host_id.rc else omit }}"
    home: "{{ __backup_host_checked.home if __backup_host_id.rc else omit }}"
    shell: "{{ '/usr/sbin/nologin' if __backup_host_id.rc else omit }}"
    groups: "{{ backup_host_groups or omit }}"
    append: "{{ backup_host_groups is truthy }}"
  register: __backup_host_account

# The module file would also change directories that exist, such as /etc/nats.
- name: Create missing parent directories
  ansible.builtin.command:
    argv: [install, -d, "{{ item }}"]
    creates: "{{ item }}"
  loop: >-
    {{ ([__backup_host_paths.launcher, __backup_host_paths.config, __backup_host_paths.work | dirname] + __backup_host_checked.given | list)
       | map('dirname') | unique | list }}

- name: Check whether the service user can read the credentials directory
  ansible.builtin.command:
    argv: "{{ (__backup_host_as_user if __backup_host_has_user else []) + ['ls', __backup_host_checked.credentials_dir ~ '/.'] }}"
    expand_argument_vars: false
  register: __backup_host_tenants
  check_mode: false
  changed_when: false
  failed_when: false
  when:
    - __backup_host_checked.credentials_dir is truthy
    # Check mode neither adds the user to its groups nor creates the directories of backup_host_files.
    - >-
      not ansible_check_mode
      or not (__backup_host_account is changed or __backup_host_checked.credentials_dir in __backup_host_checked.given | map('dirname'))

- name: Require a readable credentials directory
  ansible.builtin.fail:
    msg: >-
      The user {{ backup_host_user }} cannot read jetstream_credentials_dir on {{ inventory_hostname }}
      ({{ __backup_host_tenants.stderr }}). The role does not change this directory. Create it, and give the user read
      access to it and its files, for example through a group in backup_host_groups. No job was changed.
  when: __backup_host_tenants.rc | default(0) != 0

- name: Record the managed files
  ansible.builtin.copy:
    content: "{{ __backup_host_managed | to_nice_json }}\n"
    dest: "{{ __backup_host_record }}"
    mode: "0600"

- name: Grant the service user write access to backups, reports and metrics
  ansible.builtin.command:
    argv: [sh, -s, "{{ 'check' if ansible_check_mode else 'apply' }}", "{{ backup_host_user }}", "{{ item.1 }}", "{{ item.0 }}"]
    stdin: "{{ lookup('ansible.builtin.file', 'directory.sh') }}"
    expand_argument_vars: false
  loop: "{{ __backup_host_checked.directories | dictsort | map('list') | list }}"
  loop_control:
    label: "{{ item.0 }}"
  register: __backup_host_directories
  check_mode: false
  changed_when: __backup_host_directories.stdout is truthy

# A new backup_host_user must not lock out the installed jobs before the switch. The files are private.
- name: Create the job directories
  ansible.builtin.file:
    path: "{{ item.path }}"
    state: directory
    owner: "{{ omit if item.owner == 'root' else item.owner }}"
    mode: "{{ item.mode }}"
  loop:
    - {path: "{{ __backup_host_checked.home }}", owner: "{{ __backup_host_owner }}", mode: u+rwx}
    - {path: "{{ __backup_host_paths.config }}", owner: root, mode: "0751"}
  loop_control:
    label: "{{ item.path }}"
