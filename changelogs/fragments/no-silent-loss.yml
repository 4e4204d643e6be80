---
bugfixes:
  - Sites - an application's stream update on the old site can no longer lift the fence. The run warns where it still could.
  - Sites - a failover finishes the promotion of a mirror that an application has updated, and a switchover refuses it.
  - Sites - before nats-server 2.15, a switchover or failback also takes a safety backup of a stream in memory.
  - Restore - runs take turns on a standalone server, which concurrent restores can crash.
  - >-
    Restore - a replicated queue, and a queue at a point in time, keep jobs that had reached ``max_deliver`` before a partial
    purge.
  - Restore - before nats-server 2.12.9, refuse to restore a lost stream if that would destroy newer messages in its R1 mirror.
  - Restore - messages that were evicted during a V1 snapshot no longer return and fail the restore.
  - >-
    Restore - warn of duplicates if a stream in a disconnected domain may source from the restored one, or if an application
    updates a sourcing stream during the run.
  - Restore - undoing the rollback of a sourcing stream and its origin from their safety backups copies nothing twice.
  - Restore - if a failed merge could not record its rollback, the next run repeats no finished job, or warns of it.
  - jetstream_account_recover - a rerun creates the consumers that a failed run had left out.
  - Backup - a job that ``max_msgs_per_subject`` has replaced no longer counts as purged.
  - >-
    Restore, desired state - before nats-server 2.15, a stream that got its replicas and its subjects in one update could
    accept no messages, or store each one twice.
  - Restore - in a cluster, a restored stream could store every new message twice.
  - Sites - a failover no longer times out on a slow link if the messages are large.
  - jetstream_peer_remove, jetstream_peer_evacuate - also wait until the new replicas of consumers and of empty streams are current.
  - The quick check could take the end of a binary message for the last entry of a V2 snapshot.
  - >-
    Restore, desired state - if another client recreated a stream in the instant before its fence, the new stream stayed
    fenced. If that happened just before the deletion, the run now warns.
  - Backup - if an object store lost its disk and one object was then replaced repeatedly, retention could delete the only backup of the others.
  - >-
    Restore - if the meta leader changed during a restore to a server that had just started, a consumer could lose its
    position, and repeat or skip messages.
  - >-
    Restore - an older standalone server was reported as too full if a snapshot exceeded the unreserved part of the
    account's quota.
