---
minor_changes:
  - Incremental backups do not read the data of streams that have not changed.
  - Merges and restores of increments copy the parts of a backup in which no message was deleted.
  - All modules start faster.
