---
minor_changes:
  - Runbooks and ``backup_host`` warn about unknown, unused ``jetstream_*`` variables, and suggest variables by meaning.
