---
# n1 and n2 are at the east site, and n3 is at the west site.
jetstream_repository: /var/backups/nats
jetstream_reports: /var/log/natsops
jetstream_system:
  servers: [nats://n1.example.net:4222, nats://n2.example.net:4222, nats://n3.example.net:4222]
  user: sys
  password: "{{ vault_sys_password }}"
jetstream_accounts:
  - name: APP
    servers: "{{ jetstream_system.servers }}"
    user: app
    password: "{{ vault_app_password }}"
