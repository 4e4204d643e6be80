---
- name: Verify
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Assess after the full repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        messages: {APP > ORDERS: 30, APP > EVENTS: 10, APP > CLICKS: 25}
