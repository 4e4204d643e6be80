---
galaxy_info:
  author: The natsops.jetstream authors
  description: Recovers a JetStream cluster that has lost quorum.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
