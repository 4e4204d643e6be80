---
galaxy_info:
  author: The natsops.jetstream authors
  description: Restores JetStream streams from a repository of backup sets.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
