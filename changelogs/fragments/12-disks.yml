---
minor_changes:
  - jetstream_cluster_info - ``writes_refused`` names a server that refuses writes because its disk is full or a limit is reached (from nats-server 2.14 on),
    ``store_reserved`` one whose storage is reserved by ``max_bytes`` of streams. Each server of ``servers`` has ``store_dir`` and ``listed``.
  - jetstream_peer_evacuate - refuses (``insufficient_resources``) where the other servers have no room for what would move, and where a server refuses
    writes. nats-server moves streams all the same, and they have no leader then.
  - Role ``evacuate`` - the plan says which directory's free space to look at. No server tells of a full disk before a write has failed.
bugfixes:
  - jetstream_peer_evacuate - before nats-server 2.15 no second copy is begun while the disk of the server is full. On 2.10 the empty copy became the leader
    after the restart, and the messages were gone.
  - jetstream_peer_evacuate - success means that each stream ends on another server where it ended before, and that its consumers are as far. One live
    copy was enough before, whatever it held.
  - jetstream_cluster_info, jetstream_peer_evacuate, jetstream_peer_remove - an earlier picture (``last_picture``) in which a server was already silent proves
    nothing about what it holds. It was taken as proof that it held nothing.
  - jetstream_cluster_info - a server that lists only some of its accounts in time is not taken for one that lists all.
  - jetstream_cluster_info - advice about copies that are behind, groups without a leader and JetStream that went off names the full disk or limit where
    that is the cause. It said to wait, or to restart the server, which does not start while its disk is full.
