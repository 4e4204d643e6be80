---
minor_changes:
  - Incremental and continuous backups of streams with many interior deletes store only the new deletions, and no longer fall back to
    full backups above 300,000. They keep an index in the cache directory. Earlier releases refuse such backup chains as too new.
  - Every fallback from an incremental to a full backup now warns, with the new code ``increment_failed`` where no other applies. The metrics
    ``natsops_archive_fallbacks`` and ``natsops_runbook_last_run_fallbacks`` count them, and the alert
    ``NatsopsRepeatedFullBackups`` reports those of a continuous backup.
  - Incremental backups read small messages more than twice as fast.
  - "``mode: auto`` no longer counts overwritten or acknowledged messages as new. In a directory, it takes a full backup where that is faster."
