---
galaxy_info:
  author: The natsops.jetstream authors
  description: Mirrors JetStream streams to a standby site.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
