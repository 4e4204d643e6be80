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
    # The global account, used by clients that connect without credentials.
    jetstream_accounts:
      - name: $G
        servers: "{{ jetstream_system.servers }}"
    # The S3 credentials come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
    jetstream_repository: s3://backups/nats
    jetstream_store:
      endpoint: https://s3.example.net:9000
    # These directories need not persist. Each report also appears in the pod log.
    jetstream_reports: /tmp/natsops/reports
    jetstream_fetch_path: /tmp/natsops/fetched
    backup_mode: auto
    backup_keep:
      last: 24
      days: 14
