---
minor_changes:
  - >-
    jetstream_backup_prune - Also removes old copies from an object store. ``path`` takes the address of an account's
    copies, and ``store`` the login.
  - >-
    New optional requirement ``boto3``. The options ``lock_days`` of ``jetstream_backup_copy`` and ``as_of`` of
    ``jetstream_backup_fetch`` need it.
  - role backup - The places in ``backup_copies`` take rules for old copies (``keep``).
