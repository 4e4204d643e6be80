---
minor_changes:
  - >-
    assess role - the terminal groups the findings by their cause, such as a dead server, with what is at risk and one
    remedy. The JSON report still has every finding.
  - >-
    assess role - if a mirror has messages that its origin has lost and the backup lacks, the finding says so, and the
    commands under next recover them.
  - backup role - an entry of ``backup_streams`` such as ``APP>ORDERS`` applies to one account.
  - jetstream_cluster_info - with account credentials, each stream also has its ``config``, ``created`` and message times.
  - jetstream_cluster_info - ``domain`` is also returned with account credentials.
  - >-
    jetstream_stream_restore - the backup of a mirror can be merged into its origin, or restored under the origin's name.
    The mirror's consumers are then left out.
  - >-
    runbook roles - every plan, refusal and failure ends with a next step. If no server responds, the run names both
    choices, a restart and a restore, with the age of the newest backup.
  - runbook roles - advice names runbooks and their variables instead of modules and their options.
  - The manual is rewritten. Its task pages have the procedures, and the page on limits has the rare cases.
bugfixes:
  - >-
    jetstream_cluster_info - the replicas of an idle consumer are no longer reported as behind after a purge, and its
    position no longer as lost after a leader change.
  - >-
    jetstream_cluster_info - ``consumer_position_lost`` is reported if a server starts with an older disk, on which a queue
    still has its finished jobs.
  - restore - the warning about a mirror that is ahead of its origin says if the server, before 2.12.9, will damage it.
  - jetstream_cluster_info - a consumer that keeps up with a busy stream no longer causes ``consumer_ahead_of_stream``.
  - >-
    restore role - if ``restore_streams`` names a stream that was lost before the newest backup, the refusal has the
    command that restores it from the older set. It used to suggest a stream with a similar name.
  - >-
    jetstream_account_backup - a restored stream that the run does not select is no longer said to have lost messages.
    Its entry in ``vanished`` has the cause ``restored`` until a run backs it up.
  - >-
    restore - through a server of another JetStream domain, the origin of a mirror is no longer confused with a local
    stream of the same name.
  - jetstream_backup_merge - a run without changes also removes the lock and staging directory of a killed run.
