---
galaxy_info:
  author: The natsops.jetstream authors
  description: Take servers out of a cluster for good
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
