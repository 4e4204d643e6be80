---
minor_changes:
  - Several hosts can share the streams of an account with C(backup_shard_hosts). The place of the copies gets one set with all of them.
