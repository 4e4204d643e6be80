---
galaxy_info:
  author: The natsops.jetstream authors
  description: Reports problems with a JetStream cluster and its backups, and the commands to run next.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
