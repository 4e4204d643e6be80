---
minor_changes:
  - replace_disks - ``replace_disks_keep_store=false`` deletes each old store, for disks that cannot hold two.
  - >-
    Commands in findings and reports no longer contain ``restore_replace_confirm`` or ``--force``. They first print a plan,
    or ask.
bugfixes:
  - >-
    replace_disks - the plan warns if an old store will lower a server's storage limit, and the closing message has the
    steps that restore it. A rerun no longer wipes a server that was catching up.
  - Runbooks keep the link, the aliases and the boot setting of a systemd unit that they stop and start.
  - Runbooks no longer print the warnings of internal module calls on ansible-core 2.21 and 2.22.
  - evacuate - refuses to move a stream whose replicas have diverged.
  - jetstream_cluster_info - no longer reports ``server_unhealthy`` for a busy server that skipped its health check.
  - assess - remembers an accepted loss while other losses remain.
  - assess - a memory stream that its server cannot back up is the warning ``backup_unsupported``, not a critical finding.
  - Corrected the commands of ``stream_copies_differ``, ``mirror_missing`` and ``mirror_purged``.
