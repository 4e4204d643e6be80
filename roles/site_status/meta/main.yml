---
galaxy_info:
  author: The natsops.jetstream authors
  description: Proves how far a second JetStream site is behind.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
