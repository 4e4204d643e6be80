---
jetstream_repository: /var/backups/nats
jetstream_reports: /var/log/natsops
jetstream_system:
  servers: [nats://n1.example.net:4222]
  credentials: /etc/nats/sys.creds
jetstream_accounts:
  - name: APP
    servers: "{{ jetstream_system.servers }}"
    credentials: /etc/nats/app.creds

# backup_host or credentials.yml writes these files from the vault.
backup_host_files:
  /etc/nats/sys.creds: "{{ vault_sys_creds }}"
  /etc/nats/app.creds: "{{ vault_app_creds }}"
