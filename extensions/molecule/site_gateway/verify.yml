---
- name: Verify
  hosts: localhost
  gather_facts: false
  vars_files: ["{{ state }}"]
  tasks:
    - name: Count what the application published all the time
      ansible.builtin.command:
        argv: "{{ daemon + ['do', state, 'publish-off', 'ORDERS-b'] }}"
      register: counted
      changed_when: false

    - name: Hold that only the last messages before the loss can be missing
      ansible.builtin.assert:
        that:
          - (counted.stdout | from_json).gaps <= 1
          - (counted.stdout | from_json).twice <= 1
        fail_msg: "{{ counted.stdout }}"

    - name: Start the lost server again
      ansible.builtin.include_tasks: ../shared/tasks/do.yml
      vars:
        things:
          - [return]

    - name: Go back
      ansible.builtin.import_role:
        name: natsops.jetstream.site_failback
      vars:
        site_failback_confirm: C2

    - name: Assess after the full repair
      ansible.builtin.include_tasks: ../shared/tasks/assess.yml
      vars:
        messages: {APP > EVENTS: 30}
