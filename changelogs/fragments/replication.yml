---
minor_changes:
  - >-
    jetstream_stream_restore, jetstream_account_restore - return ``available_at`` and ``replicated_at``, the times at which
    a restored stream took messages again and was fully replicated. The reports of ``restore`` and ``cluster_loss`` have
    them too.
  - >-
    jetstream_stream_restore, jetstream_account_restore - stop waiting for replicas as soon as the account's storage usage
    shows that they have all messages. An account restore also sends its first streams while it verifies the others.
  - >-
    jetstream_backup_drill - return ``replication_seconds``, the estimated time until the streams would be fully replicated
    in a cluster. The report of ``drill`` shows it beside the recovery time.
  - >-
    The RTO of the sizing calculator includes replication, and depends on the new options ``--replicas``, ``--message-bytes``
    and ``--replication-rate``.
bugfixes:
  - >-
    jetstream_stream_restore, jetstream_account_restore - warn with ``replicas_behind`` if a follower stops while it copies
    the restored messages, for example because it runs out of space. Its leader goes on calling it current for 10 seconds.
