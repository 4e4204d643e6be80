---
galaxy_info:
  author: The natsops.jetstream authors
  description: Carries the positions of JetStream consumers to a second site.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
