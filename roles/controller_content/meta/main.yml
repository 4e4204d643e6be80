---
galaxy_info:
  author: The natsops.jetstream authors
  description: Installs the runbooks' job templates and workflows in AWX or Automation Controller.
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
  platforms: []
dependencies: []
