---
minor_changes:
  - Backup chains end by size, not after 32 runs or 10,000 intervals. ``chain_max=0`` of a continuous backup sets no number.
  - Backups to an object store compact their packs, also with a metadata-only key or object lock. A restore downloads only the
    data of its streams. Such backup sets have format 3, which earlier releases refuse, so upgrade all hosts of a repository.
  - The sizing calculator estimates the uploads to an object store.
bugfixes:
  - A scheduled backup consolidated the chains of a continuous backup in every run, so each off-site copy uploaded whole streams.
  - Off-site copies upload fewer incremental backups twice.
  - An idle stream no longer keeps the packs of deleted streams from being pruned.
  - A prune lists the backup sets once, not once for each journal.
