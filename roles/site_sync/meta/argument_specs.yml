---
argument_specs:
  main:
    short_description: Sync consumer positions to the standby site
    description:
      - >-
        Records each stream's consumers and their positions on the standby site. After a failover, consumers resume from
        these positions.
      - Run it frequently. After a switchover, it syncs to the new standby site without any change to the variables.
    options:
      site_sync_site:
        description:
          - Connection options for the standby site, in the account that owns the streams.
        type: raw
        default: "{{ jetstream_site | default({}) }}"
      site_sync_origin:
        description:
          - Connection options for the primary site, in the same account. Needed to distinguish a lost site from a broken link.
        type: raw
        default: "{{ jetstream_origin | default({}) }}"
      site_sync_streams:
        description:
          - Origin streams to include, as names or glob patterns.
        type: list
        elements: str
        default: ["*"]
      site_sync_exclude:
        description:
          - Streams to exclude, as names or glob patterns.
        type: list
        elements: str
        default: []
      site_sync_options:
        description:
          - Additional options for M(natsops.jetstream.jetstream_site_sync), such as C(purge_consumed).
        type: dict
        default: {}
      site_sync_reports:
        description:
          - Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
