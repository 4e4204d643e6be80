---
bugfixes:
  - Before nats-server 2.15, the backup of a work queue or an interest stream failed if all its consumers were in memory.
  - A stream with ``max_ack_pending`` in its ``consumer_limits`` got a full backup in place of each increment.
  - A sealed stream with schedules or counters could not be restored.
  - A restore gives the warning ``duplicates_possible`` also if the stream had removed recent messages. Servers forget their ids.
  - In a cluster of 2.15, a work queue that had refused a consumer could not be backed up.
