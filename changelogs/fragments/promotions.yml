---
bugfixes:
  - Sites - buckets no longer count as diverged, and deleted messages no longer come back.
  - Sites - mirrors lost open jobs of queues. Run ``site_setup`` once.
  - Sites - on 2.12, a promotion warns that an interest stream keeps messages that no consumer takes.
  - Sites and ``lock=kv`` - in a cluster, the first write to a new bucket could fail with ``Nothing answers``.
  - Sites - the fence stops consumers and schedules, sources keep their positions, and the status names streams without a mirror.
