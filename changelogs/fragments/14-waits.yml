---
minor_changes:
  - Live progress also appears in ``jetstream_account_hold``, ``jetstream_backup_prune``, ``jetstream_cluster_info``,
    ``jetstream_leader_stepdown`` and ``jetstream_meta_rescue``. While a module waits, it says what is still missing.
  - A full check, a drill and the restore of one stream show how many bytes are done.
