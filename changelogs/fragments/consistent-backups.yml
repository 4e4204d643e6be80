---
minor_changes:
  - >-
    jetstream_account_backup - with ``consistent``, a restore loses no work between the streams of an account, and publishers are not paused.
    The runbook ``backup`` has ``backup_consistent``. The result, the set and jetstream_backup_info say whether a set is ``consistent``.
  - jetstream_account_archive - each interval keeps the order of a consistent backup. The warning ``not_consistent`` says if the last one could not.
bugfixes:
  - Before 2.15, the backup of an empty stream failed with ``verification_failed`` if a message came during its snapshot.
