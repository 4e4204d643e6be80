---
minor_changes:
  - Restores, merges and drills of many small messages take about half the time on a standalone nats-server 2.15.3 or 2.15.4
    if ``numba`` and ``cramjam`` are installed. They send the snapshot as V1 where that gives the same stream, and first restore
    two small probe streams.
  - Conversions to V1, merges of buckets, and the full verification of a bucket with many keys are faster.
bugfixes:
  - A V1 snapshot that was written from a stream with many large gaps could have blocks that span billions of sequences, each
    of which costs the server memory.
  - On nats-server 2.15 without encryption, a stream with ``compression`` lost it for the restored messages if the run wrote
    a V1 snapshot, for example to merge a bucket.
