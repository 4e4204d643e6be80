---
- name: Write the credentials files
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Make their directories
      ansible.builtin.file:
        path: "{{ item }}"
        state: directory
        mode: "0700"
      loop: "{{ credentials_files.keys() | map('dirname') | unique }}"

    - name: Write the files
      ansible.builtin.copy:
        dest: "{{ item.key }}"
        content: "{{ item.value }}"
        mode: "0600"
      loop: "{{ credentials_files | dict2items }}"
      loop_control:
        label: "{{ item.key }}"
      no_log: true
