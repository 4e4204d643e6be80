---
minor_changes:
  - Restores and repairs count expired messages in ``expired``. They warn with ``messages_expired`` if none is left, and with
    ``expires_soon`` before the last message or a consumer with an ``inactive_threshold`` expires.
bugfixes:
  - In a super-cluster, a restored stream stays in its own cluster. Otherwise the run warns with ``cluster_differs`` or ``cluster_unknown``.
  - A merge no longer needs ``allow_data_loss`` for messages that would have expired anyway.
  - Probe streams and fences no longer overlap with streams whose subjects begin with a wildcard.
  - A standalone server with a cluster name receives one restore at a time.
  - A module that fails or is cancelled after it has changed something reports ``changed``.
