---
argument_specs:
  main:
    short_description: Rehearse the restore of backups
    description:
      - Restores the newest set of each account, stream by stream, into a private server on the host. It reads every
        message back and compares it with the backup.
      - The run fails if any backup differs. It touches no other server.
    options:
      drill_path:
        description:
          - Short way for a first try. Directory of the backups, used for O(drill_repository). The reports go into its
            directory C(.reports), see O(drill_reports).
        type: path
        default: ""
      drill_repository:
        description:
          - Directory of the backups, with one directory for each account. It can also be the directory of one
            account.
          - It can also be in an object store, such as V(s3://bucket/prefix).
        type: path
        default: "{{ drill_path or jetstream_repository | default('/var/backups/nats') }}"
      drill_streams:
        description:
          - Names of the streams, or globs, in every account.
        type: list
        elements: str
        default: ["*"]
      drill_exclude:
        description:
          - Names or globs of streams to leave out.
        type: list
        elements: str
        default: []
      drill_set:
        description:
          - Name of the set to take in each account. Empty means the newest finished one.
        type: str
        default: ""
      drill_before:
        description:
          - A moment, RFC 3339. The run takes the backups that a restore to that moment takes. Empty means the
            newest.
        type: str
        default: ""
      drill_sample:
        description:
          - How many backups to drill, as V(3), or which share, as V(10%). Backups that were never drilled come first,
            then those that were drilled longest ago. Empty means all.
        type: str
        default: ""
      drill_moments:
        description:
          - How many earlier moments to drill of each backup with increments. The run chooses them at random.
        type: int
        default: 1
      drill_server_binary:
        description:
          - The nats-server to start, as a path or a name. Use the version that a real restore would go to.
        type: str
        default: "{{ jetstream_server_binary | default('nats-server') }}"
      drill_server_limits:
        description:
          - The block C(limits) of the private server's JetStream configuration. Set it if the servers of a real
            restore do not use the defaults.
          - For example, servers of 2.15 allow 1000 consumers per stream, unless C(default_max_consumers) says
            otherwise.
        type: dict
        default: {}
      drill_temp_path:
        description:
          - Directory for the private server's files. Empty means the system's directory for temporary files.
        type: str
        default: ""
      drill_verify:
        description:
          - How to check each backup before the restore.
        type: str
        choices: [quick, full]
        default: quick
      drill_rto:
        description:
          - Seconds that all restores together may take. If they take longer, the run fails. 0 means no limit.
        type: raw
        default: 0.0
      drill_rpo:
        description:
          - Age in seconds that the oldest backup may have. If it is older, the run fails. 0 means no limit.
        type: raw
        default: 0.0
      drill_page:
        description:
          - A page about the repository to write afterwards. Its name must end in C(.html). Empty means none.
        type: str
        default: ""
      drill_store:
        description:
          - How to reach the object store, if O(drill_repository) is an address such as V(s3://bucket/prefix).
          - The options are those of C(store) in M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(drill_repository) }}"
      drill_identity_file:
        description:
          - File with a secret key of age or SSH, for encrypted backups in an object store.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      drill_identity_command:
        description:
          - A command that prints this key. It runs on the host that has the backups.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      drill_as_of:
        description:
          - A moment with its zone, as in V(2026-12-20T12:00:00Z). The run reads the object store as it was then, for
            example before an attack.
          - Needs an S3 bucket that keeps versions.
        type: str
        default: ""
      drill_fetch_path:
        description:
          - Stands in for an empty O(drill_temp_path) if the repository is an object store.
        type: path
        default: "{{ jetstream_fetch_path | default('/var/lib/natsops/fetched') }}"
      drill_reports:
        description:
          - Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default(drill_path ~ '/.reports' if drill_path and '://' not in drill_path else '/var/log/natsops') }}"
