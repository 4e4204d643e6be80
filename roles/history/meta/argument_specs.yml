---
argument_specs:
  main:
    short_description: Show the recovery window, and when streams were purged, deleted or changed
    description:
      - Lists the times that each account can be restored to, and what happened to its streams and durable consumers.
      - For each loss, it prints the command that plans its undo. It changes nothing.
      - It needs no server. If it can reach one, it also finds the losses since the newest backup.
    options:
      history_system:
        description:
          - Module connection options with system account credentials.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
        version_added: 1.4.0
      history_accounts:
        description:
          - JetStream accounts, each with C(name) and connection options. Needed to compare messages with the backups.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
        version_added: 1.4.0
      history_path:
        description:
          - >-
            Shortcut for getting started. Uses this directory as O(history_repository), and its C(.reports) subdirectory
            for reports (see O(history_reports)).
        type: path
        default: ""
      history_repository:
        description:
          - Backup repository, with one subdirectory of backup sets per account.
          - Can be a directory or an object store URL, such as V(s3://bucket/prefix).
        type: path
        default: "{{ history_path or jetstream_repository | default('/var/backups/nats') }}"
      history_account:
        description:
          - Account to show. Empty means all accounts in the repository.
        type: str
        default: ""
      history_streams:
        description:
          - Streams to include in every account, as names or glob patterns.
        type: list
        elements: str
        default: ["*"]
      history_exclude:
        description:
          - Streams to exclude, as names or glob patterns.
        type: list
        elements: str
        default: []
      history_store:
        description:
          - Object store connection settings, used if O(history_repository) is a URL such as V(s3://bucket/prefix).
          - Accepts the same keys as C(store) in M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(history_repository) }}"
      history_identity_file:
        description:
          - Private key file (age or SSH) for encrypted backups in an object store. A metadata key is enough.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      history_identity_command:
        description:
          - Command that prints the private key. It runs on the backup host.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      history_as_of:
        description:
          - >-
            Read the object store as it was at this time, for example before an attack. Include the time zone, as in
            V(2026-12-20T12:00:00Z).
          - Requires a versioned S3 bucket.
        type: str
        default: ""
      history_reports:
        description:
          - Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default(history_path ~ '/.reports' if history_path and '://' not in history_path else '/var/log/natsops') }}"
