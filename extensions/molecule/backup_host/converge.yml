---
- name: Set up the backup host
  hosts: plain_hosts
  gather_facts: false
  vars_files: ["{{ state }}"]
  roles:
    - role: natsops.jetstream.backup_host
      vars:
        # The service user may have no access to the checkout, where the other scenarios find the program.
        jetstream_server_binary: /usr/local/bin/nats-server
