---
galaxy_info:
  author: The natsops.jetstream authors
  description: Compares accounts with their declaration, and makes them as declared.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
