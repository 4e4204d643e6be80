---
bugfixes:
  - jetstream_account_backup, role ``backup`` - a stream that no longer has messages of its last backup is reported
    (``stream_went_back``), also if it exists again. The last set that has them is kept until they are restored, or until
    ``given_up`` confirms the loss. In time, retention could remove that set.
minor_changes:
  - jetstream_stream_backup, jetstream_account_backup - without ``sets``, a backup of a stream that lost messages does not
    replace the one that has them, unless ``force`` is set.
  - jetstream_stream_backup, jetstream_account_backup - the warning ``consumer_went_back`` names consumers that get messages
    again.
  - jetstream_account_restore - a warning names the older set if messages were lost before the chosen one.
  - jetstream_account_recover - restores a stream from an older set if the newest backup was made after the loss.
