---
- name: Find a Python that can run ansible-core in a virtual environment
  ansible.builtin.shell: |
    PATH=/usr/bin:/usr/local/bin
    for python in {{ backup_host_python | quote if backup_host_python else 'python3 /usr/bin/python3.1[0-9] /usr/local/bin/python3' }}; do
      "$python" -Ic 'import ensurepip, sys; assert sys.version_info >= (3, 10); print(sys.executable); print("%d.%d" % sys.version_info[:2])' && exit
    done
  register: __backup_host_python
  check_mode: false
  changed_when: false
  failed_when: false
