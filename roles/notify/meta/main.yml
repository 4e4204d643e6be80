---
galaxy_info:
  author: The natsops.jetstream authors
  description: Sends reports of runbooks, and findings about a cluster, to a webhook, a chat or by mail
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
