---
bugfixes:
  - >-
    quorum_loss, assess, jetstream_cluster_info - a mirror or sourcing stream that stalled after a rescue was reported as healthy.
    It is now the finding ``stream_sourcing_stalled``, which fails ``quorum_loss``. A silent origin in another account or domain
    is the warning ``stream_origin_unreachable``.
