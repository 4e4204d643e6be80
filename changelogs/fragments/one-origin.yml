---
bugfixes:
  - jetstream_stream, jetstream_account_apply - refuse to give a fenced stream its subjects back, and to end a mirror of another
    site by ``purge_unset``. Both sites took messages after that. The error is ``stream_on_other_site``.
  - jetstream_site_rejoin - leaves a stream alone that the other site has taken back. A second run of a broken ``site_failback``
    made the live stream a mirror of the old one.
  - jetstream_site_rejoin - finishes a killed run, and names the backup with the messages that only the returned site had.
  - jetstream_site_failover - notices an origin that was created again or restored, and counts its messages as lost.
  - jetstream_site_failover - waits for all messages that the origin took until its fence stood.
  - jetstream_site_failover, jetstream_site_rejoin - if one fence fails, the origins of promoted streams stay fenced.
  - jetstream_site_sync, jetstream_site_failover - a consumer that does not answer keeps its last known position.
    ``jetstream_site_switch`` refuses to go on without it.
  - jetstream_salvage - check mode takes an account with a ``/`` in its name.
  - jetstream_peer_evacuate - with ``only_copies`` on 2.15, waits for consumers that follow their stream. It gave them a number of
    replicas of their own, and failed for work queues.
  - jetstream_peer_evacuate - ends if a dead server comes back during its evacuation. It waited for its whole ``wait_timeout``.
minor_changes:
  - jetstream_stream - check mode refuses a placement that too few live servers fit.
