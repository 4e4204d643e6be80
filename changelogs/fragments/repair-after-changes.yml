---
bugfixes:
  - node_loss, quorum_loss, salvage, jetstream_account_hold, jetstream_account_recover - a repair reverted streams and
    consumers to their backed-up configuration. It now keeps later changes, and the plan lists them.
  - jetstream_account_hold - a held stream no longer fills from its sources, which prevented its restore.
minor_changes:
  - jetstream_account_hold, jetstream_account_recover - add the option ``last_picture`` and the result ``changes``.
  - jetstream_cluster_info - return the configurations of streams and durable consumers.
