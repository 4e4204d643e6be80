---
bugfixes:
  - A full backup of a key-value bucket, an object store or another stream with a per-subject limit or rollups could miss the keys that were
    overwritten during its snapshot. Such a backup now gets the changes added, which needs the permissions for incremental backups. Without
    them, it is suspect (``overwritten``), and the warning has the number of missing keys. Take new backups of busy buckets.
  - A backup chain could not be restored if a message was corrupt on the server's disk, although it passed a full verification. Restores,
    merges, exports and consolidations now return the intact messages, and warn with ``backup_suspect``. This includes existing chains.
  - A full verification now fails for a backup chain that lacks messages of its incremental backups.
  - Rewriting a V1 snapshot no longer gives a corrupt message a valid checksum.
  - "``jetstream_backup_info`` and the playbooks ``verify`` and ``assess`` now warn of suspect backups."
  - Retention could delete the last backup of a message that had become corrupt on the server, if the stream was already suspect, if a backup
    had missed the corruption, or once the server had dropped the message.
  - A backup no longer crashes after a purge across a corrupt message.
  - A restore no longer sends a known corrupt V1 record to the server, which could remove later revisions of its key instead.
  - "``jetstream_kv_restore`` with ``prune`` no longer deletes keys if the backup is missing messages."
  - The next backup of a stream that had changed could forget that its previous backup was suspect.
