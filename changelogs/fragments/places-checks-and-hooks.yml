---
minor_changes:
  - jetstream_backup_info - ``verify`` also works at a place. It checks the data while it arrives, and writes nothing.
  - restore, cluster_loss, verify, drill - ``<runbook>_as_of`` reads an S3 bucket as it was at a moment.
  - jetstream_backup_info - ``as_of`` reads an S3 bucket as it was at a moment.
  - runbooks - a hook in ``jetstream_hooks`` can be a file with ``tasks``.
  - jetstream_backup_metrics - each place has its size, recovery point and sets behind. Copy and prune have figures of their
    own, and each runbook has the time of its last success.
  - jetstream_backup_copy - with ``show_names``, tools show the streams of encrypted copies without a key.
bugfixes:
  - jetstream_account_backup - with ``lock=kv``, hosts that share the streams no longer lock each other out.
  - jetstream_backup_fetch - an encrypted object that was cut or changed is reported as a damaged backup.
