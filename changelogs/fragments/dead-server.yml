---
minor_changes:
  - node_loss - it uses the last picture of ``assess`` by default.
bugfixes:
  - With one of three servers down, the command that ``assess`` printed ended in a refusal.
  - A damaged ``latest-picture.json`` made the repair runbooks fail.
  - jetstream_peer_remove - an old ``last_picture`` hid a stream that had moved to the dead server since.
  - node_loss - it ended green although a second server had died during the run, and had stopped a stream.
