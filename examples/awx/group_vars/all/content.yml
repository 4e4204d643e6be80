---
controller_content_organization: Operations
controller_content_image: registry.example.net/jetstream-ee:1
controller_content_project_url: https://git.example.net/ops/jetstream.git
controller_content_notify_url: https://chat.example.net/hooks/nats
controller_content_inputs:
  account:
    account: APP
    servers: nats://n1.example.net:4222
    username: app
    password: "{{ vault_app_password }}"
  system:
    servers: nats://n1.example.net:4222
    username: sys
    password: "{{ vault_sys_password }}"
  repository:
    repository: /srv/nats/backups
    reports: /srv/nats/reports
