---
minor_changes:
  - The roles ``restore`` and ``cluster_loss`` take ``merge`` for a conflict, and the options ``redeliver`` and ``allow_data_loss``.
  - The role ``cluster_loss`` has ``cluster_loss_safety_path``, for the safety backups of a merge.
  - The commands that the runbooks print after a loss merge the backup if the stream has newer messages. They replaced it before.
  - Findings, vanished streams and the results of ``jetstream_account_recover`` have ``on_conflict``, the value that their restore needs.
bugfixes:
  - The report of a restore could hide a second loss of the same stream from ``assess``, until the next backup or picture.
