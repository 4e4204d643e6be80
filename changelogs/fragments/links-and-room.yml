---
bugfixes:
  - all modules - a large message or a long list that is read through a leafnode no longer closes it. What cannot be read
    safely is named as unproven, or fails with ``answer_too_large``. Through a leafnode, a large work queue or interest
    stream without a small ``max_msg_size`` gets full backups instead of increments.
  - all modules - a server that announces a negative ``max_payload`` gives ``protocol_error``.
  - backup modules - the sentence says that the number of messages is the server's. A large V2 backup that is too short
    for its messages is counted, and is suspect if some are missing.
  - restore modules - check mode foresees that a single server has no room for ``max_bytes``, also for new streams and
    for several together. In a cluster it warns with ``room_unproven``.
  - jetstream_backup_drill - the first block of messages of a V2 archive is compared byte by byte.
  - jetstream_site_switch - it can write to the bucket of the other site through the link.
  - jetstream_site_failover - the remedy for a lost quorum is also named if the quorum goes during the run.
