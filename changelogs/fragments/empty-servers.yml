---
minor_changes:
  - The runbooks work on a StatefulSet of Kubernetes, with ``jetstream_kubernetes``.
  - New runbooks ``replace_disks`` and ``scale_down``.
  - node_loss - restores what a server has lost that is back with an empty disk.
bugfixes:
  - quorum_loss - empty servers with too few routes could form a cluster without the survivor, and the run ended green.
    It now starts no second such server, and ``assess`` warns of these routes.
  - A look could end at the answer of a server with an empty disk, and then miscount the meta group.
