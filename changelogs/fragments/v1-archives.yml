---
minor_changes:
  - restore modules - backups of nats-server 2.15 can be restored on 2.10 to 2.14. There, a backup can also get another name,
    and ``until``, ``since``, ``subjects`` and ``exclude_subjects`` restore a part of it.
  - jetstream_backup_drill - a drill can use an older ``server_binary`` than the server that was backed up.
  - jetstream_salvage - ``replicated`` also saves streams with more replicas, for a cluster of which only disks are left.
bugfixes:
  - restore modules - a backup of a newer release line no longer brings deleted messages back on an older one, which cannot read
    its index.
