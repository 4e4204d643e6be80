---
minor_changes:
  - jetstream_backup_info - ``restorable`` includes earlier backup chains, also when listing an object store.
  - verify - a full verification covers the recovery window (``recovery_window`` in ``jetstream_backup_info``), and reads shared files once.
bugfixes:
  - A journal that lost its head was ignored and then pruned. Heads and markers are now rebuilt.
  - Point-in-time restores, listings and prunes pass over damaged sets and journal entries. Errors name the last good recovery point.
  - With ``lock_days``, packs are locked before their commit, and the next backup locks what a killed one left unlocked.
  - Verifications and restores report the loss of a backup set in an object store.
  - A file that was missing from one backup set no longer marks the sets that share the backup as damaged.
