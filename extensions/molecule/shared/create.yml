---
- name: Start the servers
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Link the checkout as a collection
      ansible.builtin.command:
        argv: ["{{ ansible_playbook_python }}", -c, from tools import checkout; checkout.link_collection()]
      changed_when: false

    - name: Remove the backups and reports of an earlier run
      ansible.builtin.file:
        path: "{{ item }}"
        state: absent
      loop: ["{{ jetstream_repository }}", "{{ jetstream_reports }}", "{{ jetstream_safety_path }}"]

    - name: Start them in the background
      ansible.builtin.command:
        argv: "{{ daemon + ['start', state] + (servers_wanted | default([])) }}"
      changed_when: true
