---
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

# How the runbooks make sure that a dead server stays off. The names are those that the servers have in the cluster.
jetstream_commands:
  n1:
    stop: [ssh, n1.example.net, sudo, systemctl, disable, --now, nats-server]
  n2:
    stop: [ssh, n2.example.net, sudo, systemctl, disable, --now, nats-server]
  n3:
    stop: [ssh, n3.example.net, sudo, systemctl, disable, --now, nats-server]

backup_keep:
  last: 14
  days: 31
