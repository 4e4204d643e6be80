---
# The hosts of a play can come from an inventory variable only after another play.
- name: Read the inventory
  hosts: "{{ 'localhost:all' if ansible_limit is defined else 'localhost' }}"
  gather_facts: false

- name: Write the credentials files on the host that uses them
  hosts: "{{ natsops_hosts | default(hostvars.localhost.natsops_hosts) | default('localhost') }}"
  gather_facts: false
  tasks:
    # An existing /etc/nats keeps its mode: a server may read its configuration there.
    - name: Make missing directories
      ansible.builtin.command:
        argv: [install, -d, "{{ item }}"]
        creates: "{{ item }}"
      loop: "{{ backup_host_files.keys() | map('dirname') | unique }}"

    - name: Write the files
      ansible.builtin.copy:
        dest: "{{ item.key }}"
        content: "{{ item.value }}"
        mode: "0600"
      loop: "{{ backup_host_files | dict2items }}"
      loop_control:
        label: "{{ item.key }}"
      no_log: true
