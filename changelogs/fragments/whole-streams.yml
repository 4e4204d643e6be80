---
bugfixes:
  - Restores keep the messages that a consumer gave up, and the start of a consumer that began in the middle of its stream.
  - A restored stream no longer copies messages of its sources twice.
  - A restored work queue drains. It kept finished jobs for a mirror or a source that no longer existed.
  - The replicas of a restored mirror in memory could stay empty.
  - Sealed streams with schedules or counters can be restored. In a cluster they stay unsealed, with a warning.
  - A queue could not be backed up if all its consumers were in memory, or if a cluster of 2.15 had refused one of them.
