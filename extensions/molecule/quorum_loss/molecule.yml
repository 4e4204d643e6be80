---
provisioner:
  inventory:
    hosts:
      all:
        hosts:
          localhost:
            servers_wanted: [--size, "3", --version, 2.15.4]
            dead: "${MOLECULE_EPHEMERAL_DIRECTORY}/dead.json"
