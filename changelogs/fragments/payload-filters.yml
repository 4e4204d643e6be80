---
breaking_changes:
  - Payload filters reject syntax that only Python has, such as lookarounds and backreferences, as the ``nats`` CLI does.
    Instead of a negative lookahead, use ``exclude_payload_match``.
minor_changes:
  - Payload filters use the optional library ``google-re2``, which adds Unicode classes such as ``\pL``. The role ``backup_host``
    and ``execution-environment.yml`` install it if pip finds a wheel. Expressions with hundreds of repetitions require it.
bugfixes:
  - Payload filters select the same messages as the ``nats`` CLI, in linear time. Expressions such as ``(?i)\Wtest\W`` and
    ``order[\s-_]id`` matched too many messages, and nested repetitions could run forever.
