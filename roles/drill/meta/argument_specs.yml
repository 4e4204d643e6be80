---
argument_specs:
  main:
    short_description: Run a restore drill
    description:
      - >-
        Restores each account's latest backup set, one stream at a time, into a temporary nats-server on the backup
        host. Reads back every message and compares it with the backup.
      - The run fails if a restored stream differs from its backup. No other server is affected.
    options:
      drill_path:
        description:
          - >-
            Shortcut for getting started. Uses this directory as O(drill_repository), and its C(.reports) subdirectory
            for reports (see O(drill_reports)).
        type: path
        default: ""
      drill_repository:
        description:
          - Backup repository, with one subdirectory per account, or the directory of a single account.
          - Can be a directory or an object store URL, such as V(s3://bucket/prefix).
        type: path
        default: "{{ drill_path or jetstream_repository | default('/var/backups/nats') }}"
      drill_streams:
        description:
          - Streams to include in every account, as names or glob patterns.
        type: list
        elements: str
        default: ["*"]
      drill_exclude:
        description:
          - Streams to exclude, as names or glob patterns.
        type: list
        elements: str
        default: []
      drill_set:
        description:
          - Backup set to test in each account. If empty, the latest finished set is used.
        type: str
        default: ""
      drill_before:
        description:
          - >-
            Point in time, in RFC 3339 format. The drill tests the backups that a restore to that time would use. If
            empty, it tests the latest backups.
        type: str
        default: ""
      drill_sample:
        description:
          - >-
            Number of backups to test, such as V(3), or a percentage, such as V(10%). Untested backups come first, then
            the least recently tested. If empty, all are tested.
        type: str
        default: ""
      drill_moments:
        description:
          - Number of earlier recovery points to test in each backup chain, chosen at random.
        type: int
        default: 1
      drill_server_binary:
        description:
          - Path or name of the nats-server binary. Use the version that you would restore to in production.
        type: str
        default: "{{ jetstream_server_binary | default('nats-server') }}"
      drill_server_limits:
        description:
          - JetStream C(limits) block for the temporary nats-server. Set it if your production servers override the defaults.
          - For example, nats-server 2.15 allows 1000 consumers per stream unless C(default_max_consumers) is set.
        type: dict
        default: {}
      drill_temp_path:
        description:
          - Data directory for the temporary nats-server. If empty, the system's temporary directory is used.
        type: str
        default: ""
      drill_verify:
        description:
          - Verification level for each backup before it is restored.
        type: str
        choices: [quick, full]
        default: quick
      drill_rto:
        description:
          - Recovery time objective, in seconds. The run fails if the total restore time exceeds it. 0 means no limit.
        type: raw
        default: 0.0
      drill_rpo:
        description:
          - Recovery point objective, in seconds. The run fails if the age of the oldest backup exceeds it. 0 means no limit.
        type: raw
        default: 0.0
      drill_page:
        description:
          - Path of an HTML repository report to write after the drill. Must end in C(.html). If empty, none is written.
        type: str
        default: ""
      drill_store:
        description:
          - Object store connection settings, used if O(drill_repository) is a URL such as V(s3://bucket/prefix).
          - Accepts the same keys as C(store) in M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(drill_repository) }}"
      drill_identity_file:
        description:
          - Private key file (age or SSH) for encrypted backups in an object store.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      drill_identity_command:
        description:
          - Command that prints the private key. It runs on the backup host.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      drill_as_of:
        description:
          - >-
            Read the object store as it was at this time, for example before an attack. Include the time zone, as in
            V(2026-12-20T12:00:00Z).
          - Requires a versioned S3 bucket.
        type: str
        default: ""
      drill_fetch_path:
        description:
          - Directory to use if O(drill_temp_path) is empty and the repository is an object store.
        type: path
        default: "{{ jetstream_fetch_path | default('/var/lib/natsops/fetched') }}"
      drill_reports:
        description:
          - Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default(drill_path ~ '/.reports' if drill_path and '://' not in drill_path else '/var/log/natsops') }}"
