---
galaxy_info:
  author: The natsops.jetstream authors
  description: Detects configuration drift in JetStream accounts and applies the declared state.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
