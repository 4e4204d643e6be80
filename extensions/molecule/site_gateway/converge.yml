---
- name: Fail over
  hosts: localhost
  gather_facts: false
  vars_files: ["{{ state }}"]
  tasks:
    - name: Let the standby site take over
      ansible.builtin.import_role:
        name: natsops.jetstream.site_failover
      vars:
        site_failover_confirm: C2
