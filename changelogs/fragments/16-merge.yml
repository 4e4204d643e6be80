---
major_changes:
  - >-
    New module ``jetstream_backup_merge``. It makes full backups from backups with increments, of the newest moment or
    of an earlier one. The ``nats`` command line can restore them.
