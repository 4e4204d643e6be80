---
bugfixes:
  - >-
    desired state and sites - ``recreate: backup``, ``state: absent``, ``prune``, promotions and rejoins no longer lose
    acknowledged messages if an application updates its stream during the run. Where the server cannot block that
    update, the run fails with ``stream_busy`` or ``fence_lifted``.
  - >-
    desired state - a killed recreation of an empty stream no longer loses its consumers.
  - >-
    backup and restore - backups store a fenced stream with the application's configuration, and restores strip the
    fence from existing backups. Both warn with ``stream_fenced``.
  - >-
    restore - a rollback uses the requests that the preflight checked, and a failure no longer leaves a leaderless
    stream fenced.
  - >-
    sites - a rejoin or switchover checks that the mirror fits before it deletes the former origin. A failover fails if
    the old site accepted messages behind its fence. A resumed promotion waits for its replicas.
  - >-
    sites - warn with ``jobs_at_risk`` that a mirror can purge a replica of an interest stream on 2.11 and 2.12.
  - >-
    restore, desired state and sites - on a cluster, the consumers of a backup no longer reappear on a seeded mirror, or
    after a deletion that follows a restore within seconds. They could also leave a restored consumer unresponsive.
  - restore - no longer fails with ``stream_not_found`` if a busy meta leader learns of the restored stream late.
