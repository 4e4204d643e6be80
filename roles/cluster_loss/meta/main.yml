---
galaxy_info:
  author: The natsops.jetstream authors
  description: Restores entire JetStream accounts into an empty cluster.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
