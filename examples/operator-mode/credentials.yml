---
# A play can use an inventory variable in "hosts" only after another play has run.
- name: Read the inventory
  hosts: "{{ 'localhost:all' if ansible_limit is defined else 'localhost' }}"
  gather_facts: false

- name: Write the credentials files on the backup host
  hosts: "{{ natsops_hosts | default(hostvars.localhost.natsops_hosts) | default('localhost') }}"
  gather_facts: false
  tasks:
    # Keep the mode of an existing /etc/nats, because a server may read its configuration there.
    - name: Create missing directories
      ansible.builtin.command:
        argv: [install, -d, "{{ item }}"]
        creates: "{{ item }}"
      loop: "{{ backup_host_files.keys() | map('dirname') | unique }}"

    - name: Write the credentials files
      ansible.builtin.copy:
        dest: "{{ item.key }}"
        content: "{{ item.value }}"
        mode: "0600"
      loop: "{{ backup_host_files | dict2items }}"
      loop_control:
        label: "{{ item.key }}"
      no_log: true
