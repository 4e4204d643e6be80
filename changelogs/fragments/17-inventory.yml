---
minor_changes:
  - >-
    node_loss - The new inventory plugin ``natsops.jetstream.cluster`` makes the servers of a cluster hosts. So the run
    can stop the service of a dead server.
