---
bugfixes:
  - node_loss, quorum_loss, salvage, jetstream_account_hold, jetstream_account_recover - a repair reverted streams and
    consumers to their backed-up configuration. It now keeps later changes, and the plan lists them.
  - jetstream_account_hold - a held stream no longer fills from its sources, which prevented its restore.
  - node_loss - report the losses of a server that is known only by its peer ID, and fence it. Finished jobs and expired
    messages no longer count as lost.
  - assess, node_loss, jetstream_peer_remove - an ephemeral consumer on a dead server is no loss, and blocks no repair.
  - quorum_loss - report the lost messages of streams whose server was shut down cleanly or has been dead for minutes.
  - node_loss, quorum_loss, salvage - a resumed run reports streams that it only had to release, and counts lost messages.
  - node_loss, quorum_loss - read a saved cluster state from an object store also if the repository is a directory.
  - cluster_loss - count the lost messages of a stream that was recreated, before or after the loss.
  - Saved cluster states and accepted losses are compared with backups in server time.
minor_changes:
  - assess and the repairs - the finding ``account_usage_stale`` reports servers that still count a removed peer's data.
  - restore, cluster_loss - warn if the saved cluster state has a newer configuration than the backup.
  - jetstream_account_hold, jetstream_account_recover - add the option ``last_picture`` and the result ``changes``.
  - jetstream_cluster_info - return the configurations of streams and durable consumers, and ``clock_offset``.
  - jetstream_account_recover - add the option ``stale_survivors``, which quorum_loss sets for an outdated meta group.
