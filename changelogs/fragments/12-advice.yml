---
bugfixes:
  - jetstream_cluster_info, jetstream_peer_remove - in the middle of an upgrade to 2.15, a stream that an older server leads gets no new replica.
    The advice was to add a server, or to delete what is named. Now the older server is named, and the step-down that heals the stream.
    ``jetstream_peer_remove`` no longer waits for such streams.
  - jetstream_cluster_info, jetstream_peer_remove, jetstream_peer_evacuate, jetstream_meta_rescue - while the meta group has no quorum, nothing
    advises to add a server or to change anything else first. A server with a new name can then elect a second, empty cluster.
  - jetstream_cluster_info, jetstream_peer_remove, jetstream_peer_evacuate - where no server can take a copy, each server is named with its own
    reason. Servers that fit were listed as well.
  - jetstream_cluster_info - a stream whose only copy is on a dead server is no longer said to be on a server without JetStream.
  - jetstream_peer_remove - with ``require_spare``, the refusal says when a stream is stopped already and the removal is the cure.
  - jetstream_cluster_info - a new server gets no copy of a stream before the dead server is removed; the remedies say so.
