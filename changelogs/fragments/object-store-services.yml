---
minor_changes:
  - jetstream_account_backup - the modes ``auto`` and ``incremental`` take incremental backups straight to an object store, without downloading message data.
bugfixes:
  - An HTTP 409 from an object store no longer ends as ``unexpected``. Copies and backups upload data in Azure's archive tier again.
  - AWS buckets with dots in their names use path-style addressing, and the China regions use their own domain.
  - The alert ``NatsopsBackupBroken`` can be evaluated when one problem has two severities.
  - jetstream_account_backup - a backup to an object store no longer fails with ``store_other_repository`` after a work queue was restored and drained.
  - A restore to a time between the end of a chain and the next full backup warns with ``older_backup``.
