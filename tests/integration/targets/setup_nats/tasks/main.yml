---
- name: Create a temporary directory
  ansible.builtin.tempfile:
    state: directory
  register: setup_nats_directory
  notify: Remove the temporary directory

- name: Start the servers
  ansible.builtin.command:
    argv: "{{ setup_nats_daemon + ['start', setup_nats_state, '--size', setup_nats_size | string] }}"
  changed_when: true
  notify: Stop the servers
