---
minor_changes:
  - Object stores - support stores without conditional writes or range requests, and ``file://`` without hard links.
bugfixes:
  - Object stores - read an object back if its write got no response or a server error, and retry after HTTP 409.
  - Object stores - refuse ``lock_days`` on ``rclone serve s3``, where each lock request overwrote its object.
  - Continuous backup - reread renewed credentials files and NATS contexts, and exit if access stays denied for a minute.
security_fixes:
  - Salt snapshots and incremental backups. Their checksums let the holder of a metadata key guess short messages.
