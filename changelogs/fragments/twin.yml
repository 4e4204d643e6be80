---
bugfixes:
  - Before nats-server 2.15, the backup of a work queue or an interest stream failed if all its consumers were in memory.
  - A stream with ``max_ack_pending`` in its ``consumer_limits`` got a full backup in place of each increment.
  - A sealed stream with schedules or counters could not be restored.
  - A restore gives the warning ``duplicates_possible`` also if the stream had removed recent messages. Servers forget their ids.
  - In a cluster of 2.15, a work queue that had refused a consumer could not be backed up.
  - A restored interest stream keeps what consumers without acknowledgements have received, until its server restarts. The warning ``restart_needed`` says so.
  - A second restore was a conflict if a consumer in memory had given up messages.
  - Before nats-server 2.15, a restored interest stream could copy a message of its source a second time, without a warning.
