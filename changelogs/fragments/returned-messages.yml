---
bugfixes:
  - Incremental backups of a stream with many interior deletes, such as an aged bucket, missed deleted messages that had
    returned if as many others were deleted. All later backups lacked the former and kept the latter, and passed verification.
    Backups now compare the deletions with the server after a purge, restart or leader change, and at least hourly. On a
    difference they take a full backup and warn with ``continuity_broken``. The first run after the upgrade checks existing
    chains; for an object store, keep the cache directory.
  - A stream is no longer ``unchanged`` if its counts match its backup but other messages are deleted.
