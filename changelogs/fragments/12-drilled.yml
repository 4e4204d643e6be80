---
minor_changes:
  - jetstream_backup_info - returns the last drill of each backup (``last_drill``).
bugfixes:
  - role ``assess`` - a backup that did not come back whole in its last drill is a critical finding (``backup_damaged``). Before, ``assess`` called
    it whole.
  - jetstream_account_backup, jetstream_stream_backup - a stream whose backup did not come back whole in its last drill is transferred again, also
    if the stream has not changed.
