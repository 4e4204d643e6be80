---
galaxy_info:
  author: The natsops.jetstream authors
  description: Follows an account, and archives what is new every few seconds.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
