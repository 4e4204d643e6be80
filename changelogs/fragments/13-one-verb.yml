---
breaking_changes:
  - playbooks - ``account_backup`` and ``account_restore`` are gone. ``backup`` and ``restore`` do their work, also for one account
    without any configuration, as in ``ansible-playbook natsops.jetstream.backup -e backup_path=/var/backups/nats``.
minor_changes:
  - roles assess, backup, drill, restore, verify - one variable, such as ``backup_path``, is enough for a first try. It names the
    directory of the backups, and the reports go into ``.reports`` below it.
  - roles backup, restore - without ``jetstream_accounts`` they use the connection of the environment, and the server names the account.
  - role verify - without ``jetstream_accounts`` it checks all accounts of the repository.
