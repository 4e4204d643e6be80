---
major_changes:
  - Runbooks for a second site - ``site_setup``, ``site_sync``, ``site_status``, ``site_switch``, ``site_failover`` and
    ``site_failback``. They have job templates, and workflows with approvals.
minor_changes:
  - assess - The report has the proven lag of each stream, if ``jetstream_site`` is set.
  - jetstream_backup_metrics - With the report of ``site_status``, it writes the proven lag of each stream. Then it needs
    no ``path``.
