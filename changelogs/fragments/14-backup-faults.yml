---
bugfixes:
  - jetstream_account_backup - with ``prune``, an account without streams no longer loses all its backups. An account also
    looks empty after a disaster. The module now fails with ``account_emptied``, unless ``allow_empty`` is set.
  - jetstream_account_backup - without ``sets``, the module refuses a directory with backups of another account
    (``path_other_account``). With ``prune`` and the wrong credentials, it deleted these backups.
  - jetstream_account_backup - a stream that somebody deletes during the backup is ``skipped``. The whole run failed before.
  - jetstream_account_backup - with ``sets`` and ``on_error=stop``, the new set also has the earlier backups of the streams that
    the run did not reach.
  - jetstream_account_backup - the run no longer waits for ever if the disk fails in the last step of a backup.
  - jetstream_stream_backup, jetstream_account_backup - check mode with ``verify=full`` writes nothing beside a backup.
  - jetstream_backup_drill, jetstream_backup_info - the result of a drill or a full check is saved in every set that shares
    the backup. The next run of jetstream_account_backup also replaces a backup whose damage was found in an older set.
  - all modules that list streams - if somebody deletes streams while an account with more than 256 streams is listed, no other
    stream is missing in the list. Such a stream was not backed up, was called lost, and ``prune`` removed its backup.
