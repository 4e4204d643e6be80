---
minor_changes:
  - Every option and variable in seconds also takes a duration such as ``26h``. Durations take ``min`` and ``mo``, and words such as ``7 days``.
  - Every option that takes a moment takes the same forms, among them ``2026-12-26 01:55:35 UTC`` as reports print it.
  - A runbook names each variable with its prefix that it does not know. If the name is a near miss, it refuses before it changes data.
  - A warning names each entry of ``streams`` or ``exclude`` that matches nothing, a number in ``until`` that looks like a date, and ``m`` for months.
bugfixes:
  - "A space after a comma became part of an entry, so ``exclude: 'B, PAY'`` did not exclude ``PAY``."
  - The name of a stream with brackets, such as ``T[1]``, selected another stream. An exact name now wins over a glob.
  - jetstream_notify - of addresses with semicolons between them, only the first got the mail.
  - Names that YAML reads as a truth value or a fraction were changed silently, as was an empty entry of ``subjects``. They are now refused.
  - "``max_bytes: 500.000`` meant 500 bytes. It is now refused. A number as a name in a role's list made the runbook crash."
  - The playbooks ignored ``natsops_hosts`` in the inventory, and ran on localhost.
  - A time of more than 64 bits in a damaged V2 archive could pass the check of its entries, or end it with an unexpected error.
