---
argument_specs:
  main:
    short_description: Back up an account continuously
    description:
      - Writes one account's new messages to the repository as an incremental backup after each interval.
      - The run exits after O(archive_duration) or on a signal. The next run resumes without a gap.
    options:
      archive_accounts:
        description:
          - >-
            Accounts, each with C(name) and module connection options. C(name) is the account name or ID, and determines
            the account's backup directory.
          - >-
            If the list is empty, the role connects with the C(nats) CLI environment variables and gets the account name
            from the server.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      archive_account:
        description:
          - Account to back up. Required if several accounts are configured. Each account needs a separate run.
        type: str
        default: ""
      archive_path:
        description:
          - >-
            Shortcut for getting started. Uses this directory as O(archive_repository), and its C(.reports) subdirectory
            for reports (see O(archive_reports)).
        type: path
        default: ""
      archive_repository:
        description:
          - Backup repository, with one subdirectory of backup sets per account.
          - Can be a directory or an object store URL, such as V(s3://bucket/prefix).
        type: path
        default: "{{ archive_path or jetstream_repository | default('/var/backups/nats') }}"
      archive_copies:
        description:
          - >-
            Destinations, as in the C(backup) role. The entry whose C(dest) is O(archive_repository) provides the
            settings for writing to it. Other entries are ignored.
        type: raw
        default: "{{ jetstream_copies | default([]) }}"
        version_added: 1.2.0
      archive_store:
        description:
          - Object store connection settings, used if the repository's entry in O(archive_copies) has no C(store).
        type: raw
        default: "{{ jetstream_store | default({}) }}"
        version_added: 1.2.0
      archive_identity_file:
        description:
          - Private key file for an encrypted repository. A key for one of its C(metadata_recipients) is sufficient.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
        version_added: 1.2.0
      archive_identity_command:
        description:
          - Command that prints the private key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
        version_added: 1.2.0
      archive_streams:
        description:
          - Streams to include, as names or glob patterns.
        type: list
        elements: str
        default: ["*"]
      archive_exclude:
        description:
          - Streams to exclude, as names or glob patterns.
        type: list
        elements: str
        default: []
      archive_interval:
        description:
          - Seconds between incremental backups, from 5 to 3600. This is roughly the recovery point objective (RPO).
        type: raw
        default: 10.0
      archive_duration:
        description:
          - Seconds after which the run writes a final incremental backup and exits. With 0, it runs until it receives a signal.
          - Choose a value that lets the run exit before the next one starts.
        type: raw
        default: 3540.0
      archive_chain_max:
        description:
          - Maximum number of incremental backups in a chain before a new full backup is taken.
          - With 0, a chain ends only when they outgrow the full backup.
          - A value with a unit, such as V(2GiB), limits their total size instead.
        type: str
        default: "0"
      archive_metrics:
        description:
          - Metrics file for the node exporter's textfile collector. The run continuously updates the recovery points in it.
        type: path
        default: "{{ (jetstream_metrics | default({})).dest | default('') }}"
      archive_lock:
        description:
          - >-
            Lock that prevents concurrent runs for an account. V(file) is sufficient on a single host. V(kv) uses a
            key-value bucket in the account.
        type: str
        choices: [file, kv]
        default: file
      archive_lock_wait:
        description:
          - Seconds to wait for another run to release the lock.
        type: raw
        default: 60.0
      archive_reports:
        description:
          - Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default(archive_path ~ '/.reports' if archive_path else '/var/log/natsops') }}"
