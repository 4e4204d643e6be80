---
galaxy_info:
  author: The natsops.jetstream authors
  description: Lets a second JetStream site take over from a lost one.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
