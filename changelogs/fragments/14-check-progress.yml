---
bugfixes:
  - jetstream_account_backup - check mode shows live progress while it compares large backups.
