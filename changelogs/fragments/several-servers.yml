---
minor_changes:
  - jetstream_peer_evacuate - the option ``peers`` empties several servers together.
  - evacuate - ``evacuate_server`` takes several names. The run proves that they are safe to stop together.
  - evacuate - without a spare server it moves the only copies and goes on, also on nats-server 2.15.
bugfixes:
  - evacuate - a second run could move streams onto the server that the first one had called safe to stop. It now says so,
    and gives the command that empties both.
known_issues:
  - Before nats-server 2.15, a stream with sources and one replica can skip messages of its sources while it is evacuated.
    ``jetstream_peer_evacuate`` and ``evacuate`` now warn of that.
