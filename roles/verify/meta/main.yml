---
galaxy_info:
  author: The natsops.jetstream authors
  description: Verifies the latest backups of JetStream accounts.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
