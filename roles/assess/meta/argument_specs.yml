---
argument_specs:
  main:
    short_description: Assess a cluster and its backups, and simulate server loss
    description:
      - >-
        Inspects the cluster and its backups in about a minute. Lists the findings, most severe first, and the commands
        to run next.
      - >-
        Saves the cluster state next to the reports. If a server is lost later, this state lists its streams and their
        last sequences.
    options:
      assess_system:
        description:
          - Module connection options with system account credentials.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
      assess_accounts:
        description:
          - >-
            JetStream accounts, each with C(name) and connection options. Needed to find streams whose only replica was
            on a dead server.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      assess_path:
        description:
          - >-
            Shortcut for getting started. Uses this directory as O(assess_repository), and its C(.reports) subdirectory
            for reports (see O(assess_reports)).
        type: path
        default: ""
      assess_repository:
        description:
          - Backup repository, with one subdirectory of backup sets per account.
          - Can be a directory or an object store URL, such as V(s3://bucket/prefix).
        type: path
        default: "{{ assess_path or jetstream_repository | default('/var/backups/nats') }}"
      assess_simulate_loss:
        description:
          - >-
            Servers whose loss to simulate, by name or as V(tag:<tag>). Each entry is a separate scenario. To simulate a
            simultaneous loss, list several servers in one entry, separated by commas.
        type: list
        elements: str
        default: []
      assess_given_up:
        description:
          - Streams that were deleted intentionally or whose loss you accept, each as C(ACCOUNT > STREAM).
          - >-
            These streams raise no finding if they are missing, recreated, or behind the latest backups or the saved
            cluster state. The next saved cluster state drops their old state.
          - C(ACCOUNT > STREAM > CONSUMER) accepts that a consumer was deleted or rewound.
        type: list
        elements: str
        default: []
      assess_ignore_accounts:
        description:
          - Exact names or IDs of accounts that need no backups. They raise no findings about backups or a missing login.
        type: list
        elements: str
        default: "{{ jetstream_ignore_accounts | default([]) }}"
        version_added: 1.3.0
      assess_max_age:
        description:
          - Maximum age of a stream's backup, in seconds. The default of 26 hours suits nightly backups.
        type: raw
        default: 93600.0
      assess_max_unverified:
        description:
          - >-
            Maximum time since the last full verification of an account's backups, in seconds. The default of 8 days
            suits a weekly C(verify) run. 0 means no limit.
        type: raw
        default: 691200.0
      assess_fail_on:
        description:
          - Lowest finding severity that fails the run. Useful for scheduled runs.
        type: str
        choices: [none, warning, critical]
        default: none
      assess_sample_interval:
        description:
          - Seconds between status checks while a result is inconclusive.
        type: raw
        default: 12.0
      assess_site:
        description:
          - >-
            Connection options for a standby site, in the account that owns its streams. Adds the verified mirror lag to
            the report.
        type: raw
        default: "{{ jetstream_site | default({}) }}"
      assess_origin:
        description:
          - Connection options for the primary site, in the same account. Used with O(assess_site).
        type: raw
        default: "{{ jetstream_origin | default({}) }}"
      assess_store:
        description:
          - Object store connection settings, used if O(assess_repository) is a URL such as V(s3://bucket/prefix).
          - Accepts the same keys as C(store) in M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(assess_repository) }}"
      assess_identity_file:
        description:
          - Private key file (age or SSH) for encrypted backups in an object store.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      assess_identity_command:
        description:
          - Command that prints the private key. It runs on the backup host.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      assess_reports:
        description:
          - Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default(assess_path ~ '/.reports' if assess_path and '://' not in assess_path else '/var/log/natsops') }}"
