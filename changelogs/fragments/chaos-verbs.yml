---
minor_changes:
  - Every module that returns an entry for each stream has the option ``result_file``.
bugfixes:
  - jetstream_account_recover - After a run that was killed during a restore, every later run called the stream unreachable.
  - jetstream_account_recover - With ``placement``, a run that ended just before it deleted a stream blocked all later runs.
  - jetstream_account_recover - If a run ended after it deleted a stream that was not held, the next run ended well without
    its messages.
  - jetstream_account_hold - It said that there is no stream to hold, if it could not hold any.
  - jetstream_backup_drill, jetstream_salvage - A run that was killed while it removed its private server left the store for good.
  - Servers whose answers took more than a second looked dead. Now the modules learn from late answers, and wait longer.
  - Advice for a job template says that the entries of a list need a line each.
  - jetstream_account_apply - After a killed run, ``prune`` counted its trial stream, and refused the same confirmation.
