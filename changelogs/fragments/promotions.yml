---
bugfixes:
  - Sites - buckets no longer count as diverged, and deleted messages no longer come back.
  - Sites - mirrors lost open jobs of queues. Run ``site_setup`` once.
  - Sites - the fence stops consumers and schedules, sources keep their positions, and the status names streams without a mirror.
