---
bugfixes:
  - >-
    jetstream_stream_restore, jetstream_account_restore - a stream that lacks messages of its backup is ``unchanged`` only
    if each of them has a reason that can be shown. A purged stream with ``max_age``, ``allow_msg_ttl`` or schedules is
    now a conflict that names the sequences, and ``replace`` restores it.
  - >-
    jetstream_stream_restore, jetstream_account_restore - ``replace`` gives a work queue or an interest stream the
    messages of its backup. Without ``replace``, the warning ``messages_gone`` says how many are missing.
  - jetstream_stream_restore, jetstream_account_restore - a restore that failed its verification also fails when it is run again.
  - >-
    restores, merges and drills of a moment between two increments apply rollups, limits, expiry and schedules up to
    that moment. No limit removes a message that was certainly there.
  - restore - the playbook does not replace a stream that changes after its plan. It names queues that lack messages.
  - restores of a V1 archive keep messages whose ``Nats-TTL`` is ``never`` in a stream with ``max_age``.
  - jetstream_backup_drill - a message whose time to live has run out is not a difference.
  - jetstream_account_archive - it also notes a stream that goes back between the list of streams and its transfer.
