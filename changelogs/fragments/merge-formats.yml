---
bugfixes:
  - jetstream_backup_merge - ``format`` also converts backups of the ``nats`` CLI, and a second run changes nothing instead of
    failing. The module no longer copies such a backup if it is damaged, or has messages that are newer than ``before``.
