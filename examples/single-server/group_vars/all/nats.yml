---
jetstream_repository: /var/backups/nats
jetstream_reports: /var/log/natsops
jetstream_accounts:
  - name: APP
    servers: [nats://n1.example.net:4222]
    user: app
    password: "{{ vault_app_password }}"

# Keep the last 14 backup sets, and all sets from the last 31 days.
backup_keep:
  last: 14
  days: 31
