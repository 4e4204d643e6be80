---
argument_specs:
  main:
    short_description: Mirror streams to a standby site
    description:
      - >-
        Creates a mirror on the standby site for each selected stream, and updates existing mirrors whose origin streams
        have changed.
      - The role builds a plan first, and refuses an impossible restore before changing anything.
    options:
      site_setup_site:
        description:
          - Connection options for the standby site, in the account that owns the streams.
        type: raw
        default: "{{ jetstream_site | default({}) }}"
      site_setup_origin:
        description:
          - Connection options for the primary site, in the same account. Needed to distinguish a lost site from a broken link.
        type: raw
        default: "{{ jetstream_origin | default({}) }}"
      site_setup_origin_domain:
        description:
          - >-
            JetStream domain of the primary site, if leaf nodes connect the sites. Without it, both sites must be
            clusters in one super-cluster.
        type: str
        default: "{{ jetstream_origin_domain | default('') }}"
      site_setup_streams:
        description:
          - Origin streams to include, as names or glob patterns.
        type: list
        elements: str
        default: ["*"]
      site_setup_exclude:
        description:
          - Streams to exclude, as names or glob patterns.
        type: list
        elements: str
        default: []
      site_setup_seed:
        description:
          - Backup to seed new mirrors from, as a directory or a URL such as V(s3://bucket/prefix/APP).
          - Only newer messages are then transferred between the sites.
        type: str
        default: ""
      site_setup_repository:
        description: Backup repository. Its credentials are also used to read O(site_setup_seed).
        type: str
        default: "{{ jetstream_repository | default('') }}"
      site_setup_store:
        description: >-
          Object store connection settings for O(site_setup_repository). See C(store) in
          M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(site_setup_repository) }}"
      site_setup_identity_file:
        description: Private key file (age or SSH) for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      site_setup_identity_command:
        description: Command that prints the private key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      site_setup_options:
        description:
          - >-
            Additional options for M(natsops.jetstream.jetstream_site_mirror), such as C(replicas), C(placement) or
            C(name_format).
        type: dict
        default: {}
      site_setup_reports:
        description:
          - Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
