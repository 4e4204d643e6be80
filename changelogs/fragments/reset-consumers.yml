---
minor_changes:
  - jetstream_stream_restore, jetstream_account_restore - the new option ``reset_consumers`` returns durable consumers to their backed-up
    positions, and leaves the stream as it is. Check mode counts the messages that each would skip or receive again. A reset that makes
    a work queue or interest stream delete messages requires ``allow_data_loss``.
