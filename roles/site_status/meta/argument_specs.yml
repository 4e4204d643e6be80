---
argument_specs:
  main:
    short_description: Measure the standby site's replication lag
    description:
      - Compares each mirror with its origin stream and reports the missing messages. Changes nothing.
      - Also detects stalled mirrors, and streams that accept messages on both sites (split brain).
    options:
      site_status_site:
        description:
          - Connection options for the standby site, in the account that owns the streams.
        type: raw
        default: "{{ jetstream_site | default({}) }}"
      site_status_origin:
        description:
          - Connection options for the primary site, in the same account. Needed to distinguish a lost site from a broken link.
        type: raw
        default: "{{ jetstream_origin | default({}) }}"
      site_status_streams:
        description:
          - Origin streams to include, as names or glob patterns.
        type: list
        elements: str
        default: ["*"]
      site_status_exclude:
        description:
          - Streams to exclude, as names or glob patterns.
        type: list
        elements: str
        default: []
      site_status_max_lag:
        description:
          - >-
            Maximum age of a message that is not yet mirrored, in seconds. The run fails if the lag is higher or cannot
            be verified. 0 means no limit.
        type: raw
        default: 0.0
      site_status_fail_on:
        description:
          - Lowest finding severity that fails the run.
        type: str
        choices: [none, warning, critical]
        default: none
      site_status_options:
        description:
          - Additional options for M(natsops.jetstream.jetstream_site_info), such as C(heard_within).
        type: dict
        default: {}
      site_status_reports:
        description:
          - Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
