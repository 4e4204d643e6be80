---
minor_changes:
  - Runbooks and ``backup_host`` warn about unknown, unused ``jetstream_*`` variables, and suggest variables by meaning.
  - Modules and runbooks warn with ``context_overridden`` if the environment overrides a context. Errors name the server.
  - If the backup host is unreachable, the recovery runbooks print a command that runs them on the controller.
bugfixes:
  - An empty ``NATS_URL`` or other connection variable counts as unset, as in the ``nats`` CLI.
