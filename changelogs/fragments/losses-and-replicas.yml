---
bugfixes:
  - >-
    backup, assess and the repair runbooks - messages that retention would have removed anyway are no longer a loss, and
    protect no backup set. ``assess`` lists such a stream as ``stream_reset``.
  - >-
    merge - if newer messages have replaced all backed-up ones of a recreated stream, the merge still renumbers it, which
    ends the loss report.
  - >-
    jetstream_cluster_info - ``stream_copies_differ`` also finds replicas that lack their oldest messages, and gaps in
    busy streams.
  - >-
    backup - with ``jetstream_system``, a stream whose leader lacks messages fails, and its account is not pruned. An
    incomplete follower causes a warning.
