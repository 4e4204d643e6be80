---
bugfixes:
  - jetstream_cluster_info, jetstream_peer_remove, jetstream_peer_evacuate and jetstream_meta_rescue find a server name that is used in
    two clusters of a super-cluster through the server that was started by mistake as well. Only its own cluster answered there, and
    the live servers of the other one counted as dead.
  - jetstream_cluster_info finds ``membership_change_pending`` while the quorum is lost, which is when such a change stays. It no longer
    finds it on nats-server 2.10 and 2.11, which do not tell of such changes.
  - jetstream_cluster_info - the remedy of ``stream_ghost_peer`` and ``consumer_ghost_peer`` names the server that has missed the removal,
    where there is one.
