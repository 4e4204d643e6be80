---
minor_changes:
  - jetstream_peer_evacuate - the option ``peers`` empties several servers together.
