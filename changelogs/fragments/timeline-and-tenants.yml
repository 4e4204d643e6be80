---
release_summary: >-
  A timeline of backups, message exports without a restore, backups of account JWTs, and several clusters on one backup
  host.
