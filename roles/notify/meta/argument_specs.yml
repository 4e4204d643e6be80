---
argument_specs:
  main:
    short_description: Send a report or a finding to people
    description:
      - Sends one message with M(natsops.jetstream.jetstream_notify). If it cannot be sent, the role warns and does not
        fail.
      - The runbooks send their reports themselves if C(jetstream_notifications) is set. Use this role for findings, and
        for reports of earlier runs.
    options:
      notify_to:
        description:
          - Where to send the message, as options of M(natsops.jetstream.jetstream_notify), such as C(webhook) or
            C(mail_to).
        type: raw
        default: "{{ jetstream_notifications | default({}) }}"
      notify_report:
        description: Report of a runbook, a JSON file on the play's host.
        type: str
        default: ""
      notify_finding:
        description: Event of the source C(natsops.jetstream.watch), instead of O(notify_report).
        type: dict
        default: {}
