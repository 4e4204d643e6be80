---
galaxy_info:
  author: The natsops.jetstream authors
  description: Sends runbook reports and cluster findings by webhook, chat or email.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
