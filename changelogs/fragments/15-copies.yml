---
minor_changes:
  - >-
    New optional requirements ``obstore`` (object stores) and ``pyrage`` (encryption). Only the modules
    ``jetstream_backup_copy`` and ``jetstream_backup_fetch`` use them.
