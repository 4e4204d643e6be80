---
minor_changes:
  - >-
    All runbooks take an object store as ``jetstream_repository``, and need no persistent disk. The saved cluster state,
    accepted losses, salvaged streams and safety backups go into the store.
  - Without ``jetstream_store``, runbooks use the ``store`` of the repository's entry in ``jetstream_copies``.
  - site_failover - uses ``jetstream_safety_path``, like the other site runbooks.
bugfixes:
  - The AWX templates for a site switch and a failback failed if the repository was an object store.
  - jetstream_site_failover - a run that finished the restore of a killed promotion reported no change.
