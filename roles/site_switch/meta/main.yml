---
galaxy_info:
  author: The natsops.jetstream authors
  description: Switches JetStream streams over to the standby site without data loss.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
