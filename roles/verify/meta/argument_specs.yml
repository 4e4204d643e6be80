---
argument_specs:
  main:
    short_description: Verify the latest backups and report problems
    description:
      - Verifies each account's latest backup set, byte by byte or message by message. No server is needed.
      - Level V(full) also verifies the recovery window of a continuous backup.
      - The run fails if a backup is damaged, incomplete or missing.
    options:
      verify_accounts:
        description:
          - >-
            Accounts whose backups to verify, each with C(name). Connection options are ignored. An empty list selects
            all accounts in the repository.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      verify_path:
        description:
          - >-
            Shortcut for getting started. Uses this directory as O(verify_repository), and its C(.reports) subdirectory
            for reports (see O(verify_reports)).
        type: path
        default: ""
      verify_repository:
        description:
          - Backup repository, with one subdirectory of backup sets per account.
          - Can be a directory or an object store URL, such as V(s3://bucket/prefix).
        type: path
        default: "{{ verify_path or jetstream_repository | default('/var/backups/nats') }}"
      verify_level:
        description:
          - Verification level, as in M(natsops.jetstream.jetstream_backup_info).
        type: str
        choices: [quick, full]
        default: full
      verify_max_duration:
        description:
          - >-
            Time limit per account, in seconds, after which no further full verification starts. The least recently
            verified backups come first. 0 means no limit.
        type: raw
        default: 0.0
      verify_store:
        description:
          - Object store connection settings, used if O(verify_repository) is a URL such as V(s3://bucket/prefix).
          - Accepts the same keys as C(store) in M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(verify_repository) }}"
      verify_identity_file:
        description:
          - Private key file (age or SSH) for encrypted backups in an object store.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      verify_identity_command:
        description:
          - Command that prints the private key. It runs on the backup host.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      verify_as_of:
        description:
          - >-
            Read the object store as it was at this time, for example before an attack. Include the time zone, as in
            V(2026-12-20T12:00:00Z).
          - Requires a versioned S3 bucket.
        type: str
        default: ""
      verify_fetch_path:
        description:
          - Ignored. Backups in an object store are verified as they are downloaded.
        type: path
        default: "{{ jetstream_fetch_path | default('/var/lib/natsops/fetched') }}"
      verify_reports:
        description:
          - Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default(verify_path ~ '/.reports' if verify_path and '://' not in verify_path else '/var/log/natsops') }}"
