---
release_summary: >-
  Runs the playbooks of 0.1.0 and 1.0.0, and opens all that they stored.
  ``docs/upgrading.md`` has what to check before you upgrade.
breaking_changes:
  - >-
    From 0.1.0 - three cases that lost data are now refused. A replacement needs its safety backup (``safety_backup``).
    A backup does not overwrite that of a stream that went back (``force``). A prune keeps the last backup of a lost
    stream (``given_up``).
  - >-
    From 1.0.0 - without ``backup_mode``, the playbook ``backup`` takes full backups.
    An account whose newest set has increments keeps them.
  - >-
    From 1.0.0 - a stream that is gone or went back is a warning of the playbook ``backup``. To fail as before, put
    ``stream_deleted`` and ``stream_went_back`` into ``backup_critical_warnings``.
  - Upgrade all hosts that share a repository or a site together. Older versions do not read every new file.
minor_changes:
  - Results and files have ``started``, ``finished`` and ``set_finished`` again, beside the names with ``_at``.
  - A result of more than 1 MB is whole again, unless ``result_file`` names a path.
  - node_loss - ``node_loss_accept_no_spare=false`` refuses a removal again if no server can take the copies.
  - Before nats-server 2.15, a stream in memory can be replaced again.
  - Reports say if a set needs a merge. Metrics count lost streams.
  - Every stored format has a version. A file of a newer version is refused, and left alone.
deprecated_features:
  - The playbooks ``account_backup`` and ``account_restore`` will be removed in 2.0.0. Use ``backup`` and ``restore``.
  - >-
    The filters ``answer``, ``answers``, ``one_of``, ``failure``, ``accounts``, ``connection``, ``report``,
    ``report_lines`` and ``report_markdown`` will be removed in 2.0.0.
  - From 2.0.0 on, a large result has ``result_file`` and ``omitted`` only if the task names a file.
