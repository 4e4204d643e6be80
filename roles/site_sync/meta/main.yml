---
galaxy_info:
  author: The natsops.jetstream authors
  description: Syncs JetStream consumer positions to the standby site.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
