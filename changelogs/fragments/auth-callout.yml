---
minor_changes:
  - >-
    For an auth callout, ``credentials`` can be given together with ``token``, with ``user`` and ``password``, or with a
    login in the address. ``token`` also goes with ``nkey_seed`` or a password. The AWX credential of the system account
    has a token.
bugfixes:
  - The token of a context was dropped if the context or the task had another login. It is now sent, as by the ``nats`` CLI.
