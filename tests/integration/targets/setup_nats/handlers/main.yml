---
- name: Stop the servers
  ansible.builtin.command: "{{ setup_nats_do }} stop-all"
  changed_when: true

- name: Remove the temporary directory
  ansible.builtin.file:
    path: "{{ setup_nats_directory.path }}"
    state: absent
