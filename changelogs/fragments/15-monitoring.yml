---
major_changes:
  - >-
    Runbooks write metrics for Prometheus if ``jetstream_metrics`` is set. There are alert rules, a dashboard for Grafana and
    a check for Nagios and Icinga, see docs/monitoring.md. This needs the library ``prometheus-client``.
minor_changes:
  - >-
    jetstream_backup_report - Each problem has an ``id``. New problems are ``set_shrank``, ``sets_stopped`` and, with the new
    option ``max_unverified``, ``sets_unverified``.
  - >-
    role assess - New findings ``sets_stopped``, ``set_shrank`` and ``sets_unverified``, which compare the sets of an account over
    time.
