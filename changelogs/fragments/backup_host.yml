---
minor_changes:
  - backup_host - the new role and playbook set up a Linux host with systemd timers for backups, checks and drills, and with continuous backups.
bugfixes:
  - examples - the role ``backup_host`` replaces the example unit ``natsops-archive@.service``, which did not find an Ansible in a virtual environment.
  - examples - the operator-mode example writes its credentials on ``natsops_hosts`` instead of the controller.
  - jetstream_account_archive - writes its last incremental backup when systemd stops it. It took the signal that Ansible passes on for a second one.
