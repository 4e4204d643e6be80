---
argument_specs:
  main:
    short_description: Fail over to the standby site
    description:
      - >-
        Promotes the standby site's mirrors to writable streams, with their consumers. Reports which messages are lost
        and which will be redelivered.
      - The role builds a plan first. It never lets both sites accept messages.
    options:
      site_failover_site:
        description:
          - Connection options for the standby site, in the account that owns the streams.
        type: raw
        default: "{{ jetstream_site | default({}) }}"
      site_failover_origin:
        description:
          - Connection options for the lost site. The run polls all its addresses, and fences its streams if it responds.
        type: raw
        default: "{{ jetstream_origin | default({}) }}"
      site_failover_streams:
        description:
          - Origin streams to include, as names or glob patterns.
        type: list
        elements: str
        default: ["*"]
      site_failover_exclude:
        description:
          - Streams to exclude, as names or glob patterns.
        type: list
        elements: str
        default: []
      site_failover_confirm:
        description:
          - >-
            Enter the name of the lost site to confirm that its servers are down and will stay down. Otherwise the run
            only shows the plan, which includes that name.
        type: str
        default: ""
      site_failover_wait:
        description:
          - Seconds that the lost site must remain unreachable before the failover.
        type: raw
        default: 10.0
      site_failover_safety_path:
        description: >-
          Directory for the safety backups that some promotions require. If empty, the role uses the repository if it is
          an object store, or else the module default.
        type: str
        default: "{{ jetstream_safety_path | default('') }}"
      site_failover_repository:
        description: >-
          Backup repository. If it is an object store, safety backups are stored there unless
          O(site_failover_safety_path) is set.
        type: str
        default: "{{ jetstream_repository | default('') }}"
      site_failover_store:
        description: >-
          Object store connection settings for O(site_failover_repository). See C(store) in
          M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(site_failover_repository) }}"
      site_failover_identity_file:
        description: Private key file (age or SSH) for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      site_failover_identity_command:
        description: Command that prints the private key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      site_failover_options:
        description:
          - Additional options for M(natsops.jetstream.jetstream_site_failover), such as C(catch_up_timeout).
        type: dict
        default: {}
      site_failover_reports:
        description:
          - Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
