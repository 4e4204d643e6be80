---
- name: Check whether the virtual environment is complete
  ansible.builtin.shell: >-
    cd {{ __backup_host_plan.venv }} && test -f complete && test -x bin/ansible-playbook
    && bin/python -BIc 'import ansible.release, jinja2.nativetypes, nats.js, pip.__main__, yaml.loader'
  register: __backup_host_venv
  check_mode: false
  changed_when: __backup_host_venv.rc != 0
  failed_when: false

# Not the module pip: it needs libraries in the system's Python.
- name: Create the virtual environment
  ansible.builtin.shell: umask 022 && {{ __backup_host_python.stdout_lines.0 | quote }} -Im venv --clear {{ __backup_host_plan.venv }}
  changed_when: true
  when: __backup_host_venv.rc != 0 and not ansible_check_mode

- name: Install the Python libraries
  ansible.builtin.shell: umask 022 && {{ __backup_host_pip_install }}
  register: __backup_host_pip
  changed_when: "'Successfully installed' in __backup_host_pip.stdout"
  when: not ansible_check_mode

# One at a time, because only one may have a wheel. The requirements file supplies the user's index and version pins. Its
# options override the command line, so --only-binary comes in a second file.
- name: Install the optional accelerators that have wheels
  ansible.builtin.shell:
    cmd: umask 022 && {{ __backup_host_pip_install }} --retries 1 --requirement /dev/stdin {{ item }}
    stdin: "--only-binary :all:"
  loop: [cramjam, google-re2, numba]
  register: __backup_host_accelerators
  changed_when: "'Successfully installed' in __backup_host_accelerators.stdout"
  failed_when: false
  when: not ansible_check_mode

- name: Mark the virtual environment as complete
  ansible.builtin.shell: sync --file-system {{ __backup_host_plan.venv }} && touch {{ __backup_host_plan.venv }}/complete
  changed_when: true
  when: __backup_host_venv.rc != 0 and not ansible_check_mode

# Each version has its own directory, so an upgrade neither mixes files nor disturbs a running job.
- name: Create the directory for this version of the collection
  ansible.builtin.file:
    path: "{{ __backup_host_plan.release }}"
    state: directory
    mode: "0755"

- name: Copy the collection from the control node
  ansible.builtin.unarchive:
    src: "{{ __backup_host_plan.archive }}"
    dest: "{{ __backup_host_plan.release }}"
  diff: false
  when: not ansible_check_mode
