---
breaking_changes:
  - The playbooks refuse to run if Ansible could not parse an inventory that was named with ``-i``, ``ANSIBLE_INVENTORY`` or
    ``ansible.cfg``, or a file in an inventory directory. They used to continue with the server in ``NATS_URL``.
  - A runbook that changes streams or servers refuses an extra variable that names one of its options but has no effect, such
    as ``-e until=2``, or ``-e restore_before=...`` for ``cluster_loss``. The refusal names the right variable. Variables in
    an inventory, and those of other runbooks in a file, are not affected.
minor_changes:
  - Times can have AM or PM, as ``date -u`` prints them in the United States, and systemd's leading day of the week.
bugfixes:
  - The ends of a recovery window were rounded down, so ``restore_before`` rejected the first, and chose an older backup set for
    the last. ``history`` now prints ``oldest`` and ``newest`` as exact RFC 3339 times, and ranges are rounded inward.
  - The progress of a runbook appears at once when the output goes to a pipe or a file.
  - Progress shows the remaining time only after the transfer rate has settled.
