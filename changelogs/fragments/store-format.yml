---
minor_changes:
  - >-
    jetstream_account_backup, jetstream_account_archive, jetstream_backup_copy, jetstream_backup_rekey - the keys in
    ``metadata_recipients`` open manifests, indexes and records, but no message data. A backup job needs no other key.
  - >-
    Object stores - sets with incremental or continuous backups that were written straight to the store, and sets with
    ``metadata_recipients``, have format 2. Upgrade the hosts that restore or prune first: earlier releases refuse them.
