---
minor_changes:
  - Selective and point-in-time restores, renames, merges, drills, reruns and full verifications are several times faster for
    small messages if ``numba`` is installed.
  - Incremental, consolidated and rewritten backups are compressed if ``cramjam`` is installed. The format is unchanged.
  - jetstream_kv_restore - request a few selected keys instead of reading the entire live bucket.
  - The ``slow_checksums`` notice also names ``numba`` and ``cramjam`` if a long run would have gained from them.
bugfixes:
  - A V1 backup with more than 2 million subjects, or an index above 32 MiB, could not be restored selectively or merged, and
    full verification ignored its index.
