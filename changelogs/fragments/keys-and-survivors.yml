---
minor_changes:
  - Support operators and accounts with the post-quantum keys of nats-server 2.15.4. A post-quantum user seed is reported as
    unsupported, not as invalid.
  - quorum_loss, assess - the finding ``meta_single_member`` explains why a lone survivor fails its health check, and warns
    that a restart stops JetStream until another server joins. It replaces ``server_unhealthy`` in that state.
bugfixes:
  - Restore a work queue whose consumers have overlapping filters, which an update can cause before nats-server 2.14.11 and
    2.15.4. All jobs are restored. The warning ``consumer_missing`` (cause ``filter_overlap``) names the consumer that is left
    out. This also applies to merges, rollbacks and drills.
  - Restore consumers with settings that only their original server version accepts, such as a negative ``ack_wait`` or
    priority groups without a policy.
  - node_loss, quorum_loss, salvage - restore R1 streams that are older than their cluster's name. For a replicated stream
    that gets no new replica for that reason, ``assess`` prints the commands.
  - jetstream_account_hold - also recreate a stream that is already on hold once its server is marked offline.
  - Account for the replicas in the reservations that nats-server 2.14.11 and 2.15.4 report for accounts without tiers. A
    restore could underestimate the data in an overfull cluster.
