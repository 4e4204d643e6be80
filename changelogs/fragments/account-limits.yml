---
minor_changes:
  - >-
    Runs stay within a small limit of subscriptions, and work on fewer streams at once. A backup needs 2, and a change of a stream 3.
    With fewer, they fail with ``maximum_subscriptions_limit`` before they change anything.
  - A module waits ``connect_timeout`` seconds for a free connection if the account or the server is at its limit.
  - jetstream_stream, jetstream_account_apply - recreating or deleting a stream after a backup needs no second connection.
  - jetstream_site_mirror - check mode predicts which mirrors the account's limits refuse. A mirror whose origin's account has no tier R1 is refused.
bugfixes:
  - >-
    Incremental backups, jetstream_kv_restore and NATS object stores work in an account without a tier R1.
    An object store also works if its ``max_consumers`` is used up.
  - The buckets of locks and sites fit the account's tiers, its quota and its limit for the size of one stream.
  - jetstream_site_failover - an origin that refused the connection because of its limit of connections counted as silent, and was not fenced.
