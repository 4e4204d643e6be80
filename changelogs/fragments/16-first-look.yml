---
minor_changes:
  - backup, archive and drill - The reports say which streams were transferred as increments, which streams an archive
    does not follow at the moment, and which moment a drill restored.
bugfixes:
  - restore - The plan counts the messages of the chosen moment, not those of the whole backup.
  - restore - The runbook uses the environment variable ``NATSOPS_SAFETY_PATH`` if ``restore_safety_path`` is not set.
