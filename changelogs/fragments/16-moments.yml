---
major_changes:
  - >-
    jetstream_account_restore, role restore - ``before`` restores streams with increments as they were at that moment.
minor_changes:
  - role backup - New options ``backup_mode`` (by default ``auto``) and ``backup_chain_max``.
  - >-
    jetstream_backup_drill, role drill - Backups with increments are merged and restored. ``moments`` also restores earlier
    moments, chosen at random.
  - >-
    jetstream_backup_info - ``restorable`` has the moments that each stream can be restored to. ``increments`` and
    ``since`` describe the increments of a backup.
  - >-
    Damaged increments - The report names how many are lost, and the newest moment that can still be restored. Restores to
    earlier moments work.
