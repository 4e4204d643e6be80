---
minor_changes:
  - jetstream_backup_pin, jetstream_backup_drill, jetstream_backup_metrics - ``path`` can be the address of an object store.
  - jetstream_backup_info - shows the pins of sets. In an object store it records its results, and takes ``fraction`` and
    ``max_duration``.
  - verify, drill - read an object store stream by stream, and no longer fetch the whole set.
bugfixes:
  - jetstream_backup_prune - no longer removes the last intact set when a check or a drill has found the newer ones damaged.
  - jetstream_account_backup - replaces a backup that a check has found damaged, also if the stream is idle in ``mode=incremental``,
    or if incremental backups were added to it meanwhile.
