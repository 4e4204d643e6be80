---
galaxy_info:
  author: The natsops.jetstream authors
  description: Brings JetStream streams back to their own site.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
