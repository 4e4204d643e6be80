---
galaxy_info:
  author: The natsops.jetstream authors
  description: Internal tasks shared by the runbooks. Not for direct use.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
