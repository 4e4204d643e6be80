---
galaxy_info:
  author: The natsops.jetstream authors
  description: Salvages single-replica streams from a dead JetStream server's disk.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
