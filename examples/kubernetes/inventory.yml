---
all:
  hosts:
    localhost:
      ansible_connection: local
      ansible_python_interpreter: "{{ ansible_playbook_python }}"
  vars:
    jetstream_repository: /var/backups/nats/sets
    jetstream_reports: /var/backups/nats/reports
    jetstream_system:
      servers: ["{{ lookup('ansible.builtin.env', 'NATS_URL') }}"]
      user: sys
      password: "{{ lookup('ansible.builtin.env', 'SYSTEM_PASSWORD') }}"
    # The account of clients without a login.
    jetstream_accounts:
      - name: $G
        servers: "{{ jetstream_system.servers }}"
    # The keys are in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
    jetstream_copies:
      - dest: s3://backups/nats
        store:
          endpoint: https://s3.example.net:9000
    backup_keep:
      last: 24
      days: 14
