---
minor_changes:
  - A result of more than 1 MB goes into a private file that the result names. The task keeps its small values, the counts,
    and the first entries that failed. With ``result_file=none`` it returns everything.
  - jetstream_backup_copy - It has the option ``result_file``.
  - If a task of a runbook fails, it no longer prints an entry for each stream. Very long commands are only in the report.
  - jetstream_backup_info - With 10,000 backups it takes a third less memory.
bugfixes:
  - salvage - The runbook refused every encrypted store, also with ``salvage_encryption_key``.
  - jetstream_salvage - It called the right key wrong if an encrypted store had a stream with several replicas.
  - jetstream_backup_fetch - ``size`` was that of the directory entry, not that of the streams.
