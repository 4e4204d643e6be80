---
bugfixes:
  - jetstream_backup_prune - keep the set of a merge that the last backup found interrupted. Its rerun could not return the messages.
  - jetstream_account_restore, jetstream_stream_restore - finish a killed merge in a rebuilt cluster. The run failed with
    ``stream_exists`` for the stream that it had just put back.
  - Object stores - a deletion that an S3 policy forbids fails with ``store_denied`` instead of ``store_failed``.
  - Runbooks - name ``jetstream_metrics`` or ``jetstream_notifications`` if it is not a dictionary, and report the run as failed.
