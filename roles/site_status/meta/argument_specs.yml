---
argument_specs:
  main:
    short_description: Prove how far the standby site is behind
    description:
      - Compares each mirror with its origin, and says which messages the mirror lacks. It changes nothing.
      - It also finds mirrors that stalled, and streams that take messages on both sites.
    options:
      site_status_site:
        description:
          - Connection options of the standby site, in the account of the streams.
        type: raw
        default: "{{ jetstream_site | default({}) }}"
      site_status_origin:
        description:
          - Connection options of the other site, in the same account. The runbooks need it to distinguish a lost
            site from an interrupted link.
        type: raw
        default: "{{ jetstream_origin | default({}) }}"
      site_status_streams:
        description:
          - Names of the streams at their origin, or globs.
        type: list
        elements: str
        default: ["*"]
      site_status_exclude:
        description:
          - Names or globs of streams to leave out.
        type: list
        elements: str
        default: []
      site_status_max_lag:
        description:
          - Age in seconds that a missing message may have. If one is older, or if the lag cannot be proven, the
            run fails. 0 means no limit.
        type: raw
        default: 0.0
      site_status_fail_on:
        description:
          - Severity of findings at which the run fails.
        type: str
        choices: [none, warning, critical]
        default: none
      site_status_options:
        description:
          - More options of M(natsops.jetstream.jetstream_site_info), such as C(heard_within).
        type: dict
        default: {}
      site_status_reports:
        description:
          - Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
