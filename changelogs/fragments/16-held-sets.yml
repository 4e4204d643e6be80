---
bugfixes:
  - >-
    jetstream_account_archive - it no longer removes a set while it is copied to another place or restored by its path.
    A path in a removed set leads to the later set that has all its moments.
  - jetstream_backup_prune - keeps a set that another run reads.
  - Sets say that a stream was current when the run began, not when it ended.
  - >-
    Restores of a moment between a full backup and its first increment keep the last sequence of a stream whose messages
    are all deleted.
