---
- name: Set up the backup host
  hosts: plain_hosts
  gather_facts: false
  vars_files: ["{{ state }}"]
  roles:
    - role: natsops.jetstream.backup_host
