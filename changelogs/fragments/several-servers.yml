---
minor_changes:
  - evacuate - it takes several servers, as ``jetstream_peer_evacuate`` does with ``peers``. It needs no spare server.
bugfixes:
  - evacuate - a second run could move streams onto a server that was called safe to stop, without a word.
known_issues:
  - Before nats-server 2.15, a stream with sources and one replica can skip messages while it is evacuated.
