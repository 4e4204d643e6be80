---
# Alert rules for Prometheus, from the metrics of natsops.jetstream. Guide: docs/automation.md#metrics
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
          description: "A backup is overdue, or failed for a stream. Read the last report of the runbook backup."

      - alert: NatsopsBackupBroken
        # The label below overwrites that of the metric, so series that differ only in it are summed first.
        expr: sum without (severity) (natsops_backup_problems{severity=~"lost|error"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.account }} in {{ $labels.place }}: {{ $labels.problem }} ({{ $value }})"
          description: "docs/errors.md explains the word. Run natsops.jetstream.assess."

      - alert: NatsopsBackupDoubtful
        expr: natsops_backup_problems{severity="warning"} > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.account }} in {{ $labels.place }}: {{ $labels.problem }} ({{ $value }})"
          description: "docs/errors.md explains the word."

      - alert: NatsopsBackupNotVerified
        expr: time() - natsops_backup_last_verification_timestamp_seconds > 8 * 86400
        labels:
          severity: warning
        annotations:
          summary: "No full check of the backups of {{ $labels.account }} for more than 8 days"
          description: "Run natsops.jetstream.verify every week."

      - alert: NatsopsBackupNotDrilled
        expr: time() - natsops_backup_last_drill_timestamp_seconds > 35 * 86400
        labels:
          severity: warning
        annotations:
          summary: "No successful drill of the backups of {{ $labels.account }} for more than 35 days"
          description: "Run natsops.jetstream.drill. Only a restore proves that a backup can be restored."

      - alert: NatsopsSiteNotProven
        expr: natsops_site_mirror_proven == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream }} has no proven mirror on another site"
          description: "A loss of the site could lose everything in it. Run natsops.jetstream.site_status."

      - alert: NatsopsSiteBehind
        expr: time() - natsops_site_recovery_point_timestamp_seconds > 900
        labels:
          severity: warning
        annotations:
          summary: "The mirror of {{ $labels.account }} > {{ $labels.stream }} is more than 15 minutes behind"
          description: "Or natsops.jetstream.site_status does not run every 5 minutes. Run it now."

      - alert: NatsopsRunbookFailed
        expr: natsops_runbook_last_run_success == 0
        labels:
          severity: warning
        annotations:
          summary: "The last run of {{ $labels.runbook }} for {{ $labels.place }} failed"
          description: "Read its report on the host. It has the next command."

      - alert: NatsopsMetricsMissing
        expr: absent(natsops_backup_last_success_timestamp_seconds)
        for: 1h
        labels:
          severity: critical
        annotations:
          summary: "Nothing is known about the backups of NATS"
          description: "Check jetstream_metrics, and the textfile collector of the node exporter."
