---
bugfixes:
  - Drills and salvages handle a stream whose push consumer delivers into the stream's own subjects. A drill reported ``different``,
    and a salvage dropped the consumer.
  - A restore to nats-server 2.10.14 through 2.12.4 no longer fails for a consumer whose own ``filter_subjects`` overlap. It names the
    consumer and leaves it out. In an interest stream, it widens the filters instead.
  - A stream is no longer replaced or recreated if its consumers exceed a limit that was lowered after their creation, because its
    rollback would fail.
  - jetstream_peer_remove - a stream that is assigned no new replica within 30 seconds, as in a renamed cluster, is returned in
    ``degraded`` instead of causing a timeout. So ``node_loss`` goes on to restore the unreplicated streams.
