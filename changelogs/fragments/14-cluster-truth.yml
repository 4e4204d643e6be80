---
bugfixes:
  - >-
    jetstream_account_recover - Check mode answers at once. It no longer waits for streams without a leader.
  - >-
    jetstream_cluster_info - Finds the loss of a stream that came back empty and was backed up after that. An older set
    of the same stream in ``backups`` proves it.
  - >-
    node_loss, quorum_loss, cluster_loss, evacuate, salvage - A run does not end green while an account lists a stream
    that no server has.
  - >-
    quorum_loss - A run that continues an earlier one renews the rescue first. The servers end a rescue after 5 minutes,
    and the removals failed after that.
minor_changes:
  - >-
    jetstream_cluster_info - The finding about a server that does not answer says whether it may be frozen.
  - >-
    jetstream_peer_evacuate - If an evacuation does not finish in time, the message names the disk that may be full.
  - Findings, refusals and remedies of the modules about clusters are written in short, plain sentences.
