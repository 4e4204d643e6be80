---
provisioner:
  inventory:
    hosts:
      all:
        hosts:
          localhost:
            servers_wanted: [--sites, gateway]
