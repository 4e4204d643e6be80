---
provisioner:
  inventory:
    hosts:
      all:
        hosts:
          localhost:
            servers_wanted: [--size, "4", --hosted]
            dead: "${MOLECULE_EPHEMERAL_DIRECTORY}/dead.json"
  playbooks:
    prepare: ../evacuate/prepare.yml
