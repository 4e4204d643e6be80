---
galaxy_info:
  author: The natsops.jetstream authors
  description: Tests JetStream backups by restoring them into a temporary nats-server.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
