---
minor_changes:
  - >-
    jetstream_backup_prune - New rules ``keep_hourly``, ``keep_daily``, ``keep_weekly``, ``keep_monthly``,
    ``keep_yearly`` and ``keep_within``. The newest set that passed a full check and the newest one that passed a drill
    always stay. ``--diff`` shows a table with each set and its rule.
  - >-
    jetstream_backup_prune - ``keep_days`` counts from the newest set, not from today. If backups stop, it does not
    remove the old ones.
  - >-
    role backup - ``backup_keep`` takes the new rules. ``backup_keep_by_account`` has rules for single accounts.
