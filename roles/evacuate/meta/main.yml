---
galaxy_info:
  author: The natsops.jetstream authors
  description: Evacuates a running JetStream server before maintenance.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
