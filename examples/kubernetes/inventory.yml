---
all:
  hosts:
    localhost:
      ansible_connection: local
      ansible_python_interpreter: "{{ ansible_playbook_python }}"
  vars:
    jetstream_system:
      servers: ["{{ lookup('ansible.builtin.env', 'NATS_URL') }}"]
      user: sys
      password: "{{ lookup('ansible.builtin.env', 'SYSTEM_PASSWORD') }}"
    # The account of clients without a login.
    jetstream_accounts:
      - name: $G
        servers: "{{ jetstream_system.servers }}"
    # The keys are in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
    jetstream_repository: s3://backups/nats
    jetstream_store:
      endpoint: https://s3.example.net:9000
    # No later run needs these. Each report is also in the log of its pod.
    jetstream_reports: /tmp/natsops/reports
    jetstream_fetch_path: /tmp/natsops/fetched
    backup_mode: auto
    backup_keep:
      last: 24
      days: 14
