---
bugfixes:
  - A stream could have an empty leader while another server had its messages, and ``backup`` was green. That is now the
    finding ``stream_copy_ahead``.
  - A restore got no answer if a server kept a copy that the cluster did not know. That is now ``stream_left_over``.
  - jetstream_salvage - consumers with several replicas came back with one.
minor_changes:
  - Backups and restores can use the system account, to find stray copies. The role ``restore`` also takes a directory
    without sets.
