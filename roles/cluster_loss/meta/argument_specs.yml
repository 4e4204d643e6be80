---
argument_specs:
  main:
    short_description: Restore entire accounts into an empty cluster
    description:
      - >-
        Use this role after the total loss of a cluster. It checks that the new cluster has capacity for the backups. It
        then restores every account, origin streams before mirrors and sourcing streams, and verifies the streams
        against the backups.
      - In operator mode, it first pushes the backed-up account JWTs to an empty resolver.
      - An account that cannot be restored does not block the others. The run then fails, and names it.
      - The report lists the restored streams, the age of their backups, and any data loss.
      - If the run is interrupted, run it again to resume.
      - Without O(cluster_loss_confirm), the role only shows the plan.
    options:
      cluster_loss_system:
        description:
          - Module connection options with system account credentials.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
      cluster_loss_accounts:
        description:
          - Accounts to restore, each with C(name) and connection options.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      cluster_loss_ignore_accounts:
        description:
          - Names or IDs of accounts that need no backup. The run does not report that they have none.
        type: list
        elements: str
        default: "{{ jetstream_ignore_accounts | default([]) }}"
        version_added: 1.3.0
      cluster_loss_repository:
        description:
          - Backup repository, with one subdirectory of backup sets per account.
          - Can be a directory or an object store URL, such as V(s3://bucket/prefix).
        type: path
        default: "{{ jetstream_repository | default('/var/backups/nats') }}"
      cluster_loss_confirm:
        description:
          - >-
            To confirm, enter the name of the target cluster, or the server name for a standalone server. Otherwise the
            run only shows the plan.
        type: str
        default: ""
      cluster_loss_push_accounts:
        description:
          - Names or IDs of accounts whose backed-up JWTs are pushed, or V(*) for all accounts of the last backup.
          - A resolver that has only the system account gets them without this variable. A newer JWT is never replaced.
        type: list
        elements: str
        default: []
        version_added: 1.3.0
      cluster_loss_set:
        description:
          - Backup set to restore in each account, by name or as V(latest). Defaults to the latest set.
        type: str
        default: ""
      cluster_loss_planned_sets:
        description:
          - >-
            The backup set that a plan showed for each account, as C(ACCOUNT/SET@TIME). It is restored instead of the
            latest set.
          - The printed confirmation command and the AWX workflow set this variable.
        type: raw
        default: "{{ natsops_cluster_loss.planned_sets | default({}) if common_job | default('') == 'approved' else {} }}"
        version_added: 1.3.0
      cluster_loss_before:
        description:
          - >-
            Point in time to restore to, with a time zone, such as C(2026-11-22T10:15:00Z). Each stream is restored from
            its last backup before that time. Use instead of O(cluster_loss_set).
          - Incremental backups are applied up to that time.
        type: str
        default: ""
      cluster_loss_streams:
        description:
          - Streams to include in every account, as names or glob patterns.
        type: list
        elements: str
        default: ["*"]
      cluster_loss_exclude:
        description:
          - Streams to exclude, as names or glob patterns.
        type: list
        elements: str
        default: []
      cluster_loss_on_conflict:
        description:
          - >-
            Action for an existing stream that differs from its backup. V(fail) refuses the restore. V(skip) leaves the
            stream unchanged.
          - >-
            V(replace_empty) replaces streams that have never held a message, such as those that applications create at
            startup. To replace other streams, use the C(restore) runbook.
          - >-
            Use V(merge) if applications already publish to the new cluster. Their messages are placed after the
            restored ones, with new sequence numbers.
        type: str
        choices: [fail, skip, replace_empty, merge]
        default: fail
      cluster_loss_safety_path:
        description:
          - >-
            Directory for safety backups of live streams before a merge. Must be outside all other backup directories.
            If empty, the role uses the repository if it is an object store, or else the default of
            M(natsops.jetstream.jetstream_account_restore).
        type: str
        default: "{{ jetstream_safety_path | default('') }}"
        version_added: 1.1.0
      cluster_loss_until:
        description:
          - Restore only messages up to and including this time or, for a single stream, this sequence number.
        type: str
        version_added: 1.4.0
      cluster_loss_since:
        description:
          - Restore only messages from this time or, for a single stream, from this sequence number.
        type: str
        version_added: 1.4.0
      cluster_loss_subjects:
        description:
          - Restore only messages on these subjects. Wildcards are allowed.
        type: list
        elements: str
        version_added: 1.4.0
      cluster_loss_exclude_subjects:
        description:
          - Omit messages on these subjects. Wildcards are allowed.
        type: list
        elements: str
        version_added: 1.4.0
      cluster_loss_headers:
        description:
          - >-
            Restore only messages with one of these headers, each given as C(NAME) or C(NAME:VALUE). A comma in a value
            is part of that value.
        type: list
        elements: str
        version_added: 1.4.0
      cluster_loss_exclude_headers:
        description:
          - Omit messages with one of these headers, written as in O(cluster_loss_headers).
        type: list
        elements: str
        version_added: 1.4.0
      cluster_loss_payload_match:
        description:
          - >-
            Restore only messages whose payload matches one of these regular expressions. A string is one expression,
            even with commas.
        type: list
        elements: str
        version_added: 1.4.0
      cluster_loss_exclude_payload_match:
        description:
          - Omit messages whose payload matches one of these regular expressions.
        type: list
        elements: str
        version_added: 1.4.0
      cluster_loss_consumers_ahead:
        description:
          - >-
            Action for consumers whose position is beyond O(cluster_loss_until). By default they are rewound to that
            point (V(move)). V(leave_out) does not restore them.
        type: str
        choices: [move, leave_out]
        version_added: 1.4.0
      cluster_loss_redeliver:
        description:
          - Whether a merge redelivers the restored messages to consumers that are already past them. Off by default.
        type: bool
        version_added: 1.4.0
      cluster_loss_allow_data_loss:
        description:
          - >-
            Whether a merge may omit the oldest backed-up messages if the stream's limits leave no room for them. Off by
            default.
        type: bool
        version_added: 1.4.0
      cluster_loss_accept_loss_of:
        description:
          - >-
            Other streams whose orphaned replicas the restore may destroy. Each entry is an account or C(ACCOUNT >
            STREAM).
        type: list
        elements: str
        version_added: 1.4.0
      cluster_loss_replicas:
        description:
          - Number of replicas of the restored streams. Defaults to the number in each backup.
        type: int
        version_added: 1.4.0
      cluster_loss_placement:
        description:
          - >-
            Placement of the restored streams, with the keys C(cluster) and C(tags). Defaults to the placement in each
            backup.
        type: dict
        version_added: 1.4.0
      cluster_loss_storage:
        description:
          - Storage type of the restored streams. Defaults to the type in each backup.
        type: str
        choices: [file, memory]
        version_added: 1.4.0
      cluster_loss_config:
        description:
          - >-
            Stream configuration fields that override those in the backup. Use JetStream API field names, with durations
            in nanoseconds.
        type: dict
        version_added: 1.4.0
      cluster_loss_drop_unsupported:
        description:
          - Whether to drop configuration fields that the target server version does not support. Off by default.
        type: bool
        version_added: 1.4.0
      cluster_loss_verify:
        description:
          - How thoroughly each backup is verified before any change. Defaults to V(quick).
        type: str
        choices: [quick, full]
        version_added: 1.4.0
      cluster_loss_stale:
        description:
          - >-
            Whether to also restore older backups of streams that were deleted before the last backup, or that failed in
            it. Off by default.
        type: bool
        version_added: 1.4.0
      cluster_loss_parallel:
        description:
          - >-
            Number of streams to restore concurrently. Defaults to V(auto), the highest number that the servers can
            handle.
        type: str
        version_added: 1.4.0
      cluster_loss_temp_path:
        description:
          - >-
            Directory for the temporary file of a rewritten snapshot. Defaults to the system temporary directory, or to
            O(cluster_loss_fetch_path) for a repository in an object store.
        type: path
        version_added: 1.4.0
      cluster_loss_timeout:
        description:
          - Maximum time for the restore of one stream, in seconds or with a unit. Defaults to one hour.
        type: raw
        version_added: 1.4.0
      cluster_loss_settle_timeout:
        description:
          - >-
            Maximum time to wait for replicas, mirrors and sourcing streams to catch up, in seconds or with a unit.
            Defaults to one minute.
        type: raw
        version_added: 1.4.0
      cluster_loss_safety_backup:
        description:
          - Whether to take a safety backup before replacing a stream. On by default, and required for a merge.
        type: bool
        version_added: 1.4.0
      cluster_loss_critical_warnings:
        description:
          - Warning codes to treat as errors, or V(all), as in M(natsops.jetstream.jetstream_account_restore).
        type: list
        elements: str
        version_added: 1.4.0
      cluster_loss_accept_warnings:
        description:
          - Warning codes to exempt from O(cluster_loss_critical_warnings=all).
        type: list
        elements: str
        version_added: 1.4.0
      cluster_loss_options:
        description:
          - >-
            Options for M(natsops.jetstream.jetstream_account_restore) as one dictionary. Each key also has a variable
            of its own, such as O(cluster_loss_replicas). The run refuses if the two have different values.
        type: dict
        default: {}
      cluster_loss_given_up:
        description:
          - Streams that were deleted intentionally or whose loss you accept, each as C(ACCOUNT > STREAM).
          - >-
            The run fails if any other stream in the latest backups or saved cluster state is missing, recreated, or at
            a lower last sequence.
        type: list
        elements: str
        default: []
      cluster_loss_store:
        description:
          - Object store connection settings, used if O(cluster_loss_repository) is a URL such as V(s3://bucket/prefix).
          - Accepts the same keys as C(store) in M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(cluster_loss_repository) }}"
      cluster_loss_identity_file:
        description:
          - Private key file (age or SSH) for encrypted backups in an object store.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      cluster_loss_identity_command:
        description:
          - Command that prints the private key. It runs on the backup host.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      cluster_loss_as_of:
        description:
          - >-
            Read the object store as it was at this time, for example before an attack. Include the time zone, as in
            V(2026-12-20T12:00:00Z).
          - Requires a versioned S3 bucket.
        type: str
        default: ""
      cluster_loss_fetch_path:
        description:
          - >-
            Staging directory that holds each backup from an object store while its stream is restored. Needs free space
            for the largest stream and its safety backup.
        type: path
        default: "{{ jetstream_fetch_path | default('/var/lib/natsops/fetched') }}"
      cluster_loss_reports:
        description:
          - Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
