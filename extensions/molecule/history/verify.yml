---
- name: Verify
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Assess after the full repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        messages: {APP > ORDERS: 35, APP > EVENTS: 10}
