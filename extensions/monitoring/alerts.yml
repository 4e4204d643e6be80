---
# Prometheus alerting rules for the natsops.jetstream metrics. Guide: docs/automation.md#metrics
groups:
  - name: natsops
    rules:
      - alert: NatsopsBackupMissing
        expr: time() - natsops_backup_last_success_timestamp_seconds > 2 * natsops_backup_expected_interval_seconds
        labels:
          severity: critical
        annotations:
          summary: "No current backup of {{ $labels.account }} in {{ $labels.place }}"
          description: "At least two backups are overdue, or failed for a stream. Run natsops.jetstream.assess."

      - alert: NatsopsBackupLate
        expr: time() - natsops_backup_last_success_timestamp_seconds > 1.25 * natsops_backup_expected_interval_seconds
        labels:
          severity: warning
        annotations:
          summary: "The backup of {{ $labels.account }} in {{ $labels.place }} is late"
          description: "A backup is overdue, or failed for a stream. Read the latest backup report."

      - alert: NatsopsBackupBroken
        # The label below overwrites that of the metric, so series that differ only in it are summed first.
        expr: sum without (severity) (natsops_backup_problems{severity=~"lost|error"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.account }} in {{ $labels.place }}: {{ $labels.problem }} ({{ $value }})"
          description: "Look up the problem code in docs/errors.md. Run natsops.jetstream.assess."

      - alert: NatsopsBackupDoubtful
        expr: natsops_backup_problems{severity="warning"} > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.account }} in {{ $labels.place }}: {{ $labels.problem }} ({{ $value }})"
          description: "Look up the problem code in docs/errors.md."

      - alert: NatsopsBackupNotVerified
        expr: time() - natsops_backup_last_verification_timestamp_seconds > 8 * 86400
        labels:
          severity: warning
        annotations:
          summary: "No full backup verification for {{ $labels.account }} in more than 8 days"
          description: "Run natsops.jetstream.verify every week."

      - alert: NatsopsBackupNotDrilled
        expr: time() - natsops_backup_last_drill_timestamp_seconds > 35 * 86400
        labels:
          severity: warning
        annotations:
          summary: "No successful restore drill for {{ $labels.account }} in more than 35 days"
          description: "Run natsops.jetstream.drill to confirm that the backups can be restored."

      - alert: NatsopsSiteNotProven
        expr: natsops_site_mirror_proven == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream }} has no verified mirror on another site"
          description: "A site failure could lose the entire stream. Run natsops.jetstream.site_status."

      - alert: NatsopsSiteBehind
        expr: time() - natsops_site_recovery_point_timestamp_seconds > 900
        labels:
          severity: warning
        annotations:
          summary: "The mirror of {{ $labels.account }} > {{ $labels.stream }} is more than 15 minutes behind"
          description: "The metric may also be stale. Run natsops.jetstream.site_status now and every 5 minutes."

      - alert: NatsopsAccountsUncovered
        expr: natsops_backup_uncovered_accounts > 0
        labels:
          severity: critical
        annotations:
          summary: "Accounts with streams are not backed up to {{ $labels.place }}"
          description: "The backup report names them. Add their credentials, or list them in jetstream_ignore_accounts."

      - alert: NatsopsRunbookFailed
        expr: natsops_runbook_last_run_success == 0
        labels:
          severity: warning
        annotations:
          summary: "The last run of {{ $labels.runbook }} for {{ $labels.place }} failed"
          description: "Read the report on the backup host for the cause and the next steps."

      - alert: NatsopsRepeatedFullBackups
        expr: natsops_archive_fallbacks > 1
        labels:
          severity: warning
        annotations:
          summary: "The continuous backup of {{ $labels.stream }} in account {{ $labels.account }} takes full backups"
          description: "Its incremental backups fail. The warnings in the report of the archive runbook name the cause."

      - alert: NatsopsMetricsMissing
        expr: absent(natsops_backup_last_success_timestamp_seconds)
        for: 1h
        labels:
          severity: critical
        annotations:
          summary: "NATS backup metrics are missing"
          description: "Check jetstream_metrics and the node exporter's textfile collector."
