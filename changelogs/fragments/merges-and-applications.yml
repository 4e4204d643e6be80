---
bugfixes:
  - A merge no longer leaves ``natsops.merged`` in the stream's metadata, which made declarations fail with 10058.
  - After several losses of a stream, each backup can be merged, and each protected backup set is released separately.
  - Backups no longer store the fence of a killed restore or merge. ``assess`` reports it, and any restore removes it.
  - A merge names the messages that consumers skip, and those that were lost after the backup. ``redeliver`` also works
    in a later run. A merge in two parts skips no work, and the playbook accepts sequences for a single stream.
  - Readers of a bucket no longer get stale values during its merge. Where that cannot be prevented, the plan warns.
  - A replacement deleted two temporary streams of one name, after which a busy server could fail ``/healthz``.
