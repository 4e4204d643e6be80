---
minor_changes:
  - node_loss - it uses the last picture of ``assess`` by default, and its plan says how many messages are lost.
bugfixes:
  - With one of three servers down, the command that ``assess`` printed ended in a refusal. ``node_loss`` now shows the
    choices as a plan, each with its command.
  - A damaged ``latest-picture.json`` made the repair runbooks fail. They now go on without it, and warn.
  - jetstream_peer_remove - an old ``last_picture`` hid a stream that had moved to the dead server since. It also named
    streams and consumers that were deleted since. The lists of the accounts now come first.
