---
bugfixes:
  - Sites - buckets with ``kv.create`` no longer count as diverged, and deleted messages no longer come back.
  - Sites - the fence stops consumers and schedules, and sources keep their positions through a promotion.
