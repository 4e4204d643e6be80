---
bugfixes:
  - >-
    Restores, merges and replacements work while a minority of a stream's servers is down. The stream keeps its replicas, and
    ``replicas_behind`` names the offline server. They failed with ``replicas_unsupported``.
  - >-
    With ``sync_interval: always`` on nats-server 2.15, restores of small messages into one replica were slow or failed with
    ``restore_dropped``. They now send a V1 snapshot.
  - Backups of work queues and interest streams no longer fail while clients create and delete consumers.
  - Backups and restores wait up to 12 seconds for a leader election, instead of failing with ``no_quorum``.
  - >-
    The drill of a stream that captures advisories no longer fails. Its salvage no longer adds the private server's advisories,
    which could displace saved messages.
  - A salvage warns with ``consumer_missing`` about each consumer on the disk that the private server cannot load.
  - A replicated stream can be replaced or merged in a cluster that has reached ``max_ha_assets``. Errors name that limit.
  - A restore deletes the probe streams that an interrupted run has left on a server that is down. They blocked the stream's subjects.
  - The restore of a V1 snapshot no longer fails with ``error restoring consumer`` if a client creates a consumer at that moment.
  - >-
    Before nats-server 2.14, a restore no longer fails or leaves a consumer unresponsive if the cluster assigns that consumer's
    only replica to a crashed server.
  - A restore continues on the remaining servers if one crashes during the run, unless that one has the only replica.
  - A merge no longer refuses a stream because a consumer is just being created or deleted.
  - A restore repeats a transfer with a smaller window if servers with ``no_fast_producer_stall`` have dropped a part of it.
  - A backup or restore that a server aborts because of a slow or pausing route is repeated with smaller chunks. So is a restore
    whose host or backup disk has paused for over 5 seconds.
  - A restore warns with ``consumer_missing`` about a consumer that ``max_ha_assets`` has left without its replicas.
  - Backups succeed on servers with a ``max_pending`` below 8 MiB, from nats-server 2.12.5. Older servers' errors name the limit.
  - Before nats-server 2.15, a backup repeats a snapshot that the server aborts because the stream's limits have removed a message block.
  - A stream with consumers can be backed up while the cluster has no meta leader.
