---
minor_changes:
  - >-
    jetstream_stream_restore, jetstream_account_restore - ``on_conflict: merge`` gets back the messages that a stream lost, and keeps those that
    came since, also if the stream was created again. ``redeliver`` and ``allow_data_loss`` are its options.
bugfixes:
  - >-
    A mirror with a ``duplicate_window``, such as the mirror of a bucket, can be declared in a cluster. It no longer differs from its backup or
    its declaration when a server has dropped that window.
  - Before nats-server 2.15, a restore or a declaration lets the leader step down if a mirror or a source stalls when it gets more replicas.
