---
minor_changes:
  - The closing message of every runbook names what is still broken, and what the run could not check.
  - jetstream_account_apply - ``plan_ids`` limits a run to the plan of an earlier run in check mode.
  - jetstream_account_restore - ``on_conflict_streams`` limits ``on_conflict`` to the named streams.
  - jetstream_peer_remove - ``accept_loss_of`` accepts only the named losses, and the result has ``unknown``.
bugfixes:
  - >-
    ``assess`` said "All is well" although the login of an account was refused. That is now the critical finding
    ``account_not_checked``, also of ``jetstream_cluster_info``.
  - Repair runbooks succeeded while a stream had no quorum or no leader. They now fail until it has both.
  - >-
    If the newest set was damaged, a restore took an older one without a word. It now warns, and ``verify`` fails. The
    sets of jetstream_backup_info have ``damaged``.
  - Repair runbooks took a refused login or an unreadable directory for "nothing to restore".
  - >-
    ``restore``, ``cluster_loss``, ``state``, ``node_loss``, ``salvage`` and the runbooks that move streams between
    sites could do more than their plan showed, if the servers changed after the plan.
  - >-
    jetstream_peer_remove - with ``stream``, it did not check the quorum again before the request, and ``members`` had
    the replicas from before the change.
