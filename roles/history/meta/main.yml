---
galaxy_info:
  author: The natsops.jetstream authors
  description: Shows the recovery window and the timeline of JetStream backups.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
