---
minor_changes:
  - jetstream_backup_info - ``verify`` also works at a place. It checks the data while it arrives, and writes nothing.
bugfixes:
  - jetstream_backup_fetch - an encrypted object that was cut or changed is reported as a damaged backup.
