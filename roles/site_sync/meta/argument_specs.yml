---
argument_specs:
  main:
    short_description: Carry the positions of consumers to the standby site
    description:
      - Writes down the consumers of the streams on the standby site. After a failover they continue at these
        positions.
      - Run it at a short interval. After a switch it carries them to the site that mirrors then. So the
        variables stay as they are.
    options:
      site_sync_site:
        description:
          - Connection options of the standby site, in the account of the streams.
        type: raw
        default: "{{ jetstream_site | default({}) }}"
      site_sync_origin:
        description:
          - Connection options of the other site, in the same account. The runbooks need it to distinguish a lost
            site from an interrupted link.
        type: raw
        default: "{{ jetstream_origin | default({}) }}"
      site_sync_streams:
        description:
          - Names of the streams at their origin, or globs.
        type: list
        elements: str
        default: ["*"]
      site_sync_exclude:
        description:
          - Names or globs of streams to leave out.
        type: list
        elements: str
        default: []
      site_sync_options:
        description:
          - More options of M(natsops.jetstream.jetstream_site_sync), such as C(purge_consumed).
        type: dict
        default: {}
      site_sync_reports:
        description:
          - Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
