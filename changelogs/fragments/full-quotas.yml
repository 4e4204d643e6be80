---
bugfixes:
  - >-
    With a quota that was fully reserved, ``replace``, ``merge`` and ``recreate: backup`` deleted a stream, and could neither
    restore it nor roll back. Restores now fit the account's limits and tiers and the space of the servers, or refuse before
    they delete anything. Check mode makes the same plan.
  - In a cluster, a restore right after a deletion failed with 10005. It now waits until the old reservation is released.
  - >-
    In a cluster with mixed versions, or through a leafnode, restores used the version of the connected server, and failed with
    10062. Backups and restores now follow the servers that do the work.
  - If a recovery with ``placement`` failed after it had created the stream elsewhere, the next run forgot that placement.
