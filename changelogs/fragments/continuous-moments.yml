---
minor_changes:
  - >-
    jetstream_account_backup, jetstream_stream_backup, jetstream_account_archive - A full backup in place of an increment
    returns ``full_reason``, and the reports show it. The new warnings are ``continuity_broken`` and ``increment_denied``.
  - Option ``chain_max``, roles backup and archive - It also takes a size, such as ``2GiB``.
  - >-
    jetstream_backup_fetch - With ``before``, each stream comes from the set that shows this moment. ``sets`` names them.
  - jetstream_backup_drill, role drill - ``before`` takes the backups that a restore to this moment takes.
bugfixes:
  - >-
    jetstream_account_restore, jetstream_backup_merge - ``before`` took an old backup of a quiet stream, or none, after an
    archive had removed its sets.
  - >-
    jetstream_account_restore, jetstream_backup_merge - A moment between a full backup and its first increment got a later
    configuration and later consumers.
  - Roles restore and cluster_loss - A moment also works from an object store that has only later sets.
