---
galaxy_info:
  author: The natsops.jetstream authors
  description: Replace server disks one at a time
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
