---
minor_changes:
  - The runbooks work on a StatefulSet of Kubernetes, with ``jetstream_kubernetes``.
  - node_loss - restores what a server has lost that is back with an empty disk.
bugfixes:
  - quorum_loss - empty servers with too few routes could form a cluster without the survivor, in a green run.
  - A look could end at the answer of an empty server, and miscount the meta group.
