---
galaxy_info:
  author: The natsops.jetstream authors
  description: Give servers new disks, one after the other
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
