---
minor_changes:
  - >-
    jetstream_stream_restore, jetstream_account_restore - ``on_conflict: merge`` gets back the messages that a stream lost, and keeps those that
    came since, also if the stream was created again. ``redeliver`` and ``allow_data_loss`` are its options.
