---
minor_changes:
  - Playbooks start modules faster. Ansible packs them in less time, and many modules have fewer files.
  - backup role - it starts one module less, because ``jetstream_account_backup`` returns ``newest_set``.
  - runbooks - a plan no longer waits 5 seconds for the streams that it is going to restore.
bugfixes:
  - assess role - it now reports ``sets_stopped``, ``set_shrank`` and ``sets_unverified``. With ``assess_system`` set, its look at
    the older sets always failed, and it did not say so. A look that fails is now a warning.
