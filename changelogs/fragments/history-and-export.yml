---
minor_changes:
  - jetstream_backup_info - ``timeline`` lists when streams were created, deleted, purged, rolled back or reconfigured, with
    the last recovery point before each event. The report page draws it with the recovery window.
  - history - this new playbook and its AWX template print the timeline, and the command that plans the undo of each loss.
  - jetstream_backup_messages - this new module counts, searches and exports the messages in a backup, lists the revisions
    of a key, and extracts an object.
  - jetstream_stream_restore, jetstream_account_restore - ``headers``, ``exclude_headers``, ``payload_match`` and
    ``exclude_payload_match`` select messages as ``nats backup edit`` does.
bugfixes:
  - Consumers that were restored from a rewritten V1 snapshot got a new creation time at each server start.
  - jetstream_kv_restore - it warns with ``repository_damaged`` if it passes over a damaged backup set.
