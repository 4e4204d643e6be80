---
bugfixes:
  - >-
    Restores no longer leave ``opt_start_seq`` on a restored sourcing stream, which made its declaration fail with 10058.
    They rewrite the origin's identity in the ``Nats-Stream-Source`` header of the last message instead.
  - >-
    A stream in another domain no longer copies a restored or merged origin a second time on nats-server 2.15.
  - >-
    The restore of an origin no longer breaks the replicas of its empty, filtered mirror on nats-server 2.15.
  - >-
    Restores no longer warn about a mirror that the same run replaces, or about a de-duplication window that the server
    rebuilds.
  - >-
    A file-backed consumer that a V1 snapshot lacks keeps its deliver policy in a restore. Where a restore, a recovery or
    a declaration must change a deliver policy, it warns that the application's declaration will fail.
  - >-
    In a cluster of nats-server 2.10, a restored consumer with the deliver policy ``new`` no longer skips the messages
    that waited for its first delivery.
  - A merged sourcing stream no longer copies messages again whose copies it had overwritten or finished.
