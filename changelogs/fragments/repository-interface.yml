---
bugfixes:
  - >-
    jetstream_backup_copy, jetstream_backup_fetch - transfer merge logs, pins, and verification and drill results. A repeated
    merge from an off-site copy returned finished jobs. A run that transfers only a log or a pin reports a change.
  - jetstream_backup_copy - retention at the destination keeps the backup set that an unfinished merge needs.
  - jetstream_backup_drill, drill - a drill no longer passes if the newest backup set is damaged or has lost a backup.
  - jetstream_backup_copy - the off-site set with a lost stream stays protected until the backup of its recovery has arrived.
minor_changes:
  - jetstream_backup_info, jetstream_backup_drill - return ``skipped_sets``, the damaged sets that are newer than the selected ones.
