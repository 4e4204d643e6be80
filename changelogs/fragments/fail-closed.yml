---
security_fixes:
  - runbooks - before ansible-core 2.19, a password with ``{#`` or ``{{`` in it was templated again, and printed in the error.
bugfixes:
  - >-
    playbooks - a relative path led into the installed collection, where the next forced installation deleted the backups. It now
    starts in the current directory. Read the top of the upgrade guide before you install.
  - runbooks - a rejected argument, a crash or an empty result of a module could end as a success. They now fail with ``module_failed``.
  - runbooks - the plan checks the directories that the run writes to, and the default directories work without root.
  - runbooks - a failure is also notified if the report cannot be written, or the backup host is unreachable.
  - runbooks - the commands under ``next`` keep ``--become-user`` and the other options for the connection.
  - runbooks - commands for servers have a timeout, and neither they nor hooks can wait at a prompt.
