---
minor_changes:
  - Messages and documentation use standard terms, and the terminal shows plans, findings and losses as tables. Codes are unchanged.
  - The playbooks, filters and results that 1.1.0 deprecated are supported aliases, and will not be removed.
bugfixes:
  - A merge warns when a consumer of a recreated mirror or a rolled-back stream will receive acknowledged messages again.
  - A restore of an R1 queue keeps messages that had reached ``max_deliver`` before a partial purge or a rollup.
  - Concurrent runs, thousands of consumers and large messages no longer fail or stall a restore or switchover.
  - A standalone server before 2.12.15 keeps its stream if other accounts have left no space for a rollback.
  - On nats-server 2.10, fix switchovers, restores without ``max_consumers``, the step-down advice and a stall in replace_disks.
  - An incremental backup no longer reports a change in each run for a stream that never had a message.
  - The assess runbook also finds orphaned R1 streams, and orphaned replicas during an unfinished restore.
  - A replacement no longer times out on an empty stream that a stalled restore left without a leader.
  - After a promotion on a 2.15 cluster, a restart no longer makes sourcing streams copy all messages again.
  - From 2.14, a recreated consumer keeps its ``by_start_time`` policy if its next message is gone.
breaking_changes:
  - A restore with ``system`` refuses to destroy the unsaved orphaned replicas of other streams. Salvage them, or set ``accept_loss_of``.
