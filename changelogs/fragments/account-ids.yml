---
minor_changes:
  - assess - advise adding a login for an account that has streams but none (``account_without_login``), instead of a
    backup that cannot help. ``assess_ignore_accounts`` lists accounts that need no backups.
  - jetstream_cluster_info - return ``logins`` and ``given_up_ids``. In operator mode, the ``name`` of an entry in
    ``accounts`` is only a label, here and in ``jetstream_peer_remove`` and ``jetstream_peer_evacuate``.
  - jetstream_backup_metrics, jetstream_backup_report - a directory whose account is now backed up into another
    directory raises no alerts, and drills of the repository skip it.
bugfixes:
  - Match accounts by ID in operator mode. A renamed account, or a shared or reused name, caused false losses and advice
    that rolled back intact streams. Repairs and restores now choose the repository directory by ID.
  - restore - require ``restore_into`` to restore a deleted account's backups into a new account with its name, unless
    all IDs are new.
  - List all accounts on nats-server before 2.10.28 and 2.11.2. Only a random 256 were inspected.
