---
minor_changes:
  - Selective and point-in-time restores, renames, merges, drills, reruns and full verifications are several times faster for
    small messages if ``numba`` is installed.
  - Incremental, consolidated and rewritten backups are compressed if ``cramjam`` is installed. The format is unchanged.
  - jetstream_kv_restore - request a few selected keys instead of reading the entire live bucket.
  - The ``slow_checksums`` notice also names ``numba``, ``cramjam`` and ``pyrage`` if a long run would have gained from them.
bugfixes:
  - A V1 backup with more than 2 million subjects, or an index above 32 MiB, could not be restored selectively or merged, and
    full verification ignored its index.
  - A drill that found a difference early in a long stream failed with a connection error instead of naming it.
  - A merge into a busy stream with more than 2 million interior deletes failed with ``stream_busy``, and a merge of a few keys
    listed all keys of the bucket.
