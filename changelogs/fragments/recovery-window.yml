---
minor_changes:
  - jetstream_backup_prune, backup - the rule ``recovery_window`` keeps every recovery point of a duration. A prune shows
    the window before and after, and the report page and the metrics show it with its gaps.
  - A point-in-time restore returns the ``recovery_point`` that it reached.
bugfixes:
  - Retention deleted the history of continuous backups. It now keeps up to 7 days of it by default.
  - A point-in-time restore warns with ``older_backup`` whenever no backup reaches the requested time.
  - Recovery points use server time, so a wrong clock on the backup host no longer selects the wrong state. Backups warn
    with ``clock_skew``.
  - Scheduled backups and new backup chains no longer interrupt continuous history.
