---
minor_changes:
  - >-
    assess, history, backup, restore - report a purge, and print the command that undoes it, also if a backup has run
    since. It is a warning (``stream_purged``) that fails no run. ``assess_given_up`` accepts it.
  - >-
    history - compares the live streams with the newest backups if the servers respond, and otherwise says that it has
    not. The role has the new variables ``history_system`` and ``history_accounts``.
  - >-
    jetstream_cluster_info - new findings ``stream_purged``, ``stream_incomplete`` and ``loss_unproven``, and the result
    ``unproven`` for streams in which a loss cannot be ruled out. ``purges`` counts what was purged since the last backup.
  - backup - the result and the report name the streams in which ordinary removal can hide a purge (``unproven``).
bugfixes:
  - >-
    A recreated bucket or queue that had passed its old last sequence, and a rollback that new messages had covered up,
    went unnoticed. Retention could then delete the only backup of the lost messages.
  - >-
    restore - after several rollbacks, the backups merge in any order. The merge of an older one no longer hides the loss
    of a newer one's messages from retention.
  - restore - a stream without replicas can be merged although one of its messages is corrupt on the server.
  - restore - the merge of a backup from before another merge could duplicate the messages that had been renumbered.
  - restore - after a rollback, a merge could take a key's older value for the later one, because it had the higher sequence.
  - history - a partial restore of a queue no longer counts as undoing its loss, and compacting a bucket is no purge.
  - >-
    history - with many streams, the recovery point of a loss could be too early, so that the printed command restored
    only part of the messages.
  - assess - a saved cluster state that began after the backup's first message kept the finding from naming that backup.
  - backup - if restored messages are lost again before their next backup, the set that they came from is protected.
  - restore - an incremental backup whose first message was corrupt on the server no longer fails its verification.
  - >-
    backup - a server that cannot remove a corrupt revision of a key deletes later ones at its next start. Their backup set
    is now protected.
  - assess - a restore no longer counts as accepting a later loss of the same messages.
  - >-
    jetstream_stream_backup, jetstream_account_backup - without sets, a run fails with ``stream_went_back`` for those
    newly detected losses too, instead of overwriting the last backup.
