---
minor_changes:
  - jetstream_account_backup, jetstream_account_restore - each small stream costs less CPU time. The last streams of a backup
    no longer wait for a sync of the disk that others could share.
bugfixes:
  - jetstream_account_backup - with ``verify=full``, the data file of each stream stayed open. A backup of about a thousand
    streams then failed with too many open files.
