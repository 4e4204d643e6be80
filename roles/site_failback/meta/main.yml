---
galaxy_info:
  author: The natsops.jetstream authors
  description: Fails JetStream streams back to the primary site.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
