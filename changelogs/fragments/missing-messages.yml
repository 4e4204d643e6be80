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
