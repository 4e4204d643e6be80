---
provisioner:
  inventory:
    hosts:
      all:
        hosts:
          localhost:
            servers_wanted: [--host, backup]
    group_vars:
      plain_hosts:
        state: "${MOLECULE_EPHEMERAL_DIRECTORY}/servers.json"
        backup_host_continuous: [APP]
