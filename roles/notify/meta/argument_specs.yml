---
argument_specs:
  main:
    short_description: Send a notification about a report or finding
    description:
      - Sends one notification with M(natsops.jetstream.jetstream_notify). If delivery fails, the role warns but does not fail.
      - >-
        Runbooks send their own reports if C(jetstream_notifications) is set. Use this role for findings and for reports
        from earlier runs.
    options:
      notify_to:
        description:
          - Notification targets, as options of M(natsops.jetstream.jetstream_notify), such as C(webhook) or C(mail_to).
        type: raw
        default: "{{ jetstream_notifications | default({}) }}"
      notify_report:
        description: Path of a JSON runbook report on the backup host.
        type: str
        default: ""
      notify_finding:
        description: Event from the C(natsops.jetstream.watch) event source. Use instead of O(notify_report).
        type: dict
        default: {}
