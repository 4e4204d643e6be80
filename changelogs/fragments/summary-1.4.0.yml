---
release_summary: >-
  Closes the known ways in which a backup could miss messages and still pass verification. Restores work in degraded clusters,
  and every refusal names the next step. Take new full backups of busy buckets, and read ``docs/upgrading.md`` for the breaking changes.
