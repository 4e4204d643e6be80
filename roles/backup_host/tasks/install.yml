---
# Not the module pip: it needs libraries in the system's Python, and keeps an environment whose Python was upgraded.
- name: Create the virtual environment
  ansible.builtin.shell:
    cmd: umask 022 && {{ __backup_host_python.stdout_lines.0 | default('') | quote }} -Im venv --clear {{ __backup_host_paths.venv }}
    creates: "{{ __backup_host_paths.venv }}/lib/python{{ __backup_host_python.stdout_lines.1 | default('') }}/site-packages/pip-*"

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
  loop: [cramjam, numba]
  register: __backup_host_accelerators
  changed_when: "'Successfully installed' in __backup_host_accelerators.stdout"
  failed_when: false
  when: not ansible_check_mode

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

- name: Install the launcher
  ansible.builtin.template:
    src: natsops-run.j2
    dest: "{{ __backup_host_paths.launcher }}"
    mode: "0755"
