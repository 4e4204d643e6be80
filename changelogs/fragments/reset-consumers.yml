---
minor_changes:
  - jetstream_stream_restore, jetstream_account_restore - the new option ``reset_consumers`` returns durable consumers to their backed-up
    positions, and leaves the stream as it is. Check mode counts the messages that each would skip or receive again. A reset that makes
    a work queue or interest stream delete messages requires ``allow_data_loss``.
  - restore role - ``restore_consumers`` does the same. It stops at its plan until ``restore_replace_confirm`` names each queue that would
    delete messages.
  - The finding ``consumer_position_lost`` names the backup that has the positions, and ``assess`` prints the command that restores them.
    ``assess_given_up`` accepts ``ACCOUNT > STREAM > CONSUMER`` for a consumer that was deleted or rewound on purpose. The finding no longer
    reports positions before the stream's first message.
