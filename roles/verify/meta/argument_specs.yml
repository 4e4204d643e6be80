---
argument_specs:
  main:
    short_description: Check the newest backups of accounts and report what is wrong with them
    description:
      - Checks the newest set of every account, byte by byte or message by message. It needs no server.
      - The run fails if a backup is damaged, not complete or missing.
    options:
      verify_accounts:
        description:
          - Accounts whose backups to check, each with C(name). The run does not use connection options. If the list
            is empty, it checks all accounts of the repository.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      verify_path:
        description:
          - Short way for a first try. Directory of the backups, used for O(verify_repository). The reports go into
            its directory C(.reports), see O(verify_reports).
        type: path
        default: ""
      verify_repository:
        description:
          - Directory of the backups. It contains one directory for each account, with the account's sets.
          - It can also be in an object store, such as V(s3://bucket/prefix).
        type: path
        default: "{{ verify_path or jetstream_repository | default('/var/backups/nats') }}"
      verify_level:
        description:
          - How to check the backups, as in M(natsops.jetstream.jetstream_backup_info).
        type: str
        choices: [quick, full]
        default: full
      verify_max_duration:
        description:
          - Seconds for each account after which no further full check begins. Backups that were checked longest ago
            come first. 0 means no limit.
        type: raw
        default: 0.0
      verify_store:
        description:
          - How to reach the object store, if O(verify_repository) is an address such as V(s3://bucket/prefix).
          - The options are those of C(store) in M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(verify_repository) }}"
      verify_identity_file:
        description:
          - File with a secret key of age or SSH, for encrypted backups in an object store.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      verify_identity_command:
        description:
          - A command that prints this key. It runs on the host that has the backups.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      verify_as_of:
        description:
          - A moment with its zone, as in V(2026-12-20T12:00:00Z). The run reads the object store as it was then, for
            example before an attack.
          - Needs an S3 bucket that keeps versions.
        type: str
        default: ""
      verify_fetch_path:
        description:
          - Not used. Backups in an object store are checked while their data arrives.
        type: path
        default: "{{ jetstream_fetch_path | default('/var/lib/natsops/fetched') }}"
      verify_reports:
        description:
          - Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default(verify_path ~ '/.reports' if verify_path and '://' not in verify_path else '/var/log/natsops') }}"
