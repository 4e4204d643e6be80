---
minor_changes:
  - jetstream_account_hold, jetstream_account_recover, jetstream_stream_restore - ``path`` can be an address in an object store.
  - A restore from an object store keeps its safety backups there unless ``safety_path`` is set, so another host can finish a killed merge.
  - A restore from an object store checks the key and the listing for all selected streams before it touches any.
bugfixes:
  - A lost work queue that was restored from an object store and then drained no longer keeps its backup set protected.
  - The rerun of a killed merge from an object store uses the backup set of the killed run, also if a backup ran in between.
