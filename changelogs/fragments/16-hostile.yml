---
bugfixes:
  - >-
    Incremental backups - a full backup follows when a merge or a full check finds damage. Increments no longer go on
    behind it.
  - jetstream_backup_merge - an interrupted run leaves no backup that lacks messages.
  - jetstream_account_archive - it goes on after a full disk, and SIGTERM ends it also while another run has the lock.
