---
minor_changes:
  - jetstream_account_archive and the role archive - write straight into an object store, with the options of the backup.
  - jetstream_account_archive - readers stay open between the intervals, so many busy streams cost much less.
bugfixes:
  - jetstream_account_archive - a large stream is no longer left out of the next intervals after a full backup has ended its
    chain of increments.
