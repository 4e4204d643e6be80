---
argument_specs:
  main:
    short_description: Restore streams from the repository
    description:
      - >-
        Restores all or selected streams from the latest backup set, from a named set, or to a point in time. Streams
        can be restored into another account or under a new name.
      - The role builds a plan first, and refuses an impossible restore before changing anything.
    options:
      restore_accounts:
        description:
          - Accounts to restore, each with C(name) and connection options.
          - >-
            If the list is empty, the role connects with the C(nats) CLI environment variables and gets the account name
            from the server.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      restore_account:
        description:
          - Restore only this account.
        type: str
        default: ""
      restore_into:
        description:
          - Target account for the streams of O(restore_account). Must be listed in O(restore_accounts).
        type: str
        default: ""
      restore_system:
        description:
          - >-
            Connection options with system account credentials, used to detect diverged replicas. The run clears a
            diverged replica if the backup contains its messages, and otherwise refuses the restore.
          - It also refuses to restore over the files of a stream that a server cannot load.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
        version_added: 1.1.0
      restore_path:
        description:
          - >-
            Shortcut for getting started. Uses this directory as O(restore_repository), and its C(.reports) subdirectory
            for reports (see O(restore_reports)).
        type: path
        default: ""
      restore_repository:
        description:
          - Backup repository, with one subdirectory of backup sets per account.
          - Can be a directory or an object store URL, such as V(s3://bucket/prefix).
        type: path
        default: "{{ restore_path or jetstream_repository | default('/var/backups/nats') }}"
      restore_set:
        description:
          - Backup set to restore, by name or as V(latest). Defaults to the latest set.
        type: str
        default: ""
      restore_planned_sets:
        description:
          - >-
            The backup set that a plan showed for each account, as C(ACCOUNT/SET@TIME). It is restored instead of the
            latest set.
          - The printed confirmation command and the AWX workflow set this variable.
        type: raw
        default: "{{ natsops_restore.planned_sets | default({}) if common_job | default('') == 'approved' else {} }}"
        version_added: 1.3.0
      restore_before:
        description:
          - >-
            Point in time to restore to, with a time zone, such as C(2026-11-22T10:15:00Z). Each stream is restored from
            its last backup before that time. Use instead of O(restore_set).
          - Incremental backups are applied up to that time.
        type: str
        default: ""
      restore_streams:
        description:
          - Streams to include, as names or glob patterns.
        type: list
        elements: str
        default: ["*"]
      restore_exclude:
        description:
          - Streams to exclude, as names or glob patterns.
        type: list
        elements: str
        default: []
      restore_consumers:
        description:
          - >-
            Durable consumers to return to their backed-up positions, as names, glob patterns or C(stream > consumer).
            The run then restores no stream.
          - The plan shows how many messages each consumer skips or receives again. Stop their workers first.
        type: list
        elements: str
        default: []
        version_added: 1.4.0
      restore_stream_name:
        description:
          - New name for the restored stream. O(restore_streams) must then list one stream in one account.
          - A bucket restored as C(KV_<bucket>) or C(OBJ_<bucket>) can be used alongside the original.
        type: str
        default: ""
      restore_on_conflict:
        description:
          - >-
            Action for an existing stream that differs from its backup. V(fail) refuses the restore. V(skip) leaves the
            stream unchanged.
          - >-
            V(replace) deletes the stream first, and requires O(restore_replace_confirm). V(replace_empty) replaces only
            streams that have never held a message, and needs no confirmation.
          - >-
            V(merge) restores missing messages and keeps the live ones. It requires confirmation only for work queue and
            interest streams, where acknowledged messages may be redelivered.
        type: str
        choices: [fail, skip, replace, replace_empty, merge]
        default: fail
      restore_replace_confirm:
        description:
          - >-
            Streams that the run may delete and replace, in which a merge may redeliver acknowledged messages, or from
            which O(restore_consumers) may drop messages. Write each as C(account > stream), using the account name or
            ID.
          - If a stream needs confirmation and is not listed, the run stops after the plan.
        type: list
        elements: str
        default: []
      restore_safety_backup:
        description:
          - >-
            Whether to take a safety backup before replacing a stream. If the restore fails, the stream is rolled back
            from this backup. A merge always requires one.
        type: bool
        default: true
      restore_safety_path:
        description:
          - >-
            Directory for safety backups. Must be outside all other backup directories. If empty, the role uses the
            repository if it is an object store, or else the default of M(natsops.jetstream.jetstream_account_restore).
        type: str
        default: "{{ jetstream_safety_path | default('') }}"
      restore_critical_warnings:
        description:
          - Warning codes to treat as errors, or V(all), as in M(natsops.jetstream.jetstream_account_restore).
        type: list
        elements: str
        default: []
      restore_accept_warnings:
        description:
          - Warning codes to exempt from O(restore_critical_warnings=all).
        type: list
        elements: str
        default: []
      restore_until:
        description:
          - Restore only messages up to and including this time or, for a single stream, this sequence number.
        type: str
        version_added: 1.4.0
      restore_since:
        description:
          - Restore only messages from this time or, for a single stream, from this sequence number.
        type: str
        version_added: 1.4.0
      restore_subjects:
        description:
          - Restore only messages on these subjects. Wildcards are allowed.
        type: list
        elements: str
        version_added: 1.4.0
      restore_exclude_subjects:
        description:
          - Omit messages on these subjects. Wildcards are allowed.
        type: list
        elements: str
        version_added: 1.4.0
      restore_headers:
        description:
          - >-
            Restore only messages with one of these headers, each given as C(NAME) or C(NAME:VALUE). A comma in a value
            is part of that value.
        type: list
        elements: str
        version_added: 1.4.0
      restore_exclude_headers:
        description:
          - Omit messages with one of these headers, written as in O(restore_headers).
        type: list
        elements: str
        version_added: 1.4.0
      restore_payload_match:
        description:
          - >-
            Restore only messages whose payload matches one of these regular expressions. A string is one expression,
            even with commas.
        type: list
        elements: str
        version_added: 1.4.0
      restore_exclude_payload_match:
        description:
          - Omit messages whose payload matches one of these regular expressions.
        type: list
        elements: str
        version_added: 1.4.0
      restore_consumers_ahead:
        description:
          - >-
            Action for consumers whose position is beyond O(restore_until). By default they are rewound to that point
            (V(move)). V(leave_out) does not restore them.
        type: str
        choices: [move, leave_out]
        version_added: 1.4.0
      restore_redeliver:
        description:
          - Whether a merge redelivers the restored messages to consumers that are already past them. Off by default.
        type: bool
        version_added: 1.4.0
      restore_allow_data_loss:
        description:
          - >-
            Whether a merge may omit the oldest backed-up messages if the stream's limits leave no room for them. Off by
            default.
        type: bool
        version_added: 1.4.0
      restore_accept_loss_of:
        description:
          - >-
            Other streams whose orphaned replicas the restore may destroy. Each entry is an account or C(ACCOUNT >
            STREAM).
        type: list
        elements: str
        version_added: 1.4.0
      restore_replicas:
        description:
          - Number of replicas of the restored streams. Defaults to the number in each backup.
        type: int
        version_added: 1.4.0
      restore_placement:
        description:
          - >-
            Placement of the restored streams, with the keys C(cluster) and C(tags). Defaults to the placement in each
            backup.
        type: dict
        version_added: 1.4.0
      restore_storage:
        description:
          - Storage type of the restored streams. Defaults to the type in each backup.
        type: str
        choices: [file, memory]
        version_added: 1.4.0
      restore_config:
        description:
          - >-
            Stream configuration fields that override those in the backup. Use JetStream API field names, with durations
            in nanoseconds.
        type: dict
        version_added: 1.4.0
      restore_drop_unsupported:
        description:
          - Whether to drop configuration fields that the target server version does not support. Off by default.
        type: bool
        version_added: 1.4.0
      restore_verify:
        description:
          - How thoroughly each backup is verified before any change. Defaults to V(quick).
        type: str
        choices: [quick, full]
        version_added: 1.4.0
      restore_stale:
        description:
          - >-
            Whether to also restore older backups of streams that were deleted before the last backup, or that failed in
            it. Off by default.
        type: bool
        version_added: 1.4.0
      restore_parallel:
        description:
          - >-
            Number of streams to restore concurrently. Defaults to V(auto), the highest number that the servers can
            handle.
        type: str
        version_added: 1.4.0
      restore_temp_path:
        description:
          - >-
            Directory for the temporary file of a rewritten snapshot. Defaults to the system temporary directory, or to
            O(restore_fetch_path) for a repository in an object store.
        type: path
        version_added: 1.4.0
      restore_timeout:
        description:
          - Maximum time for the restore of one stream, in seconds or with a unit. Defaults to one hour.
        type: raw
        version_added: 1.4.0
      restore_settle_timeout:
        description:
          - >-
            Maximum time to wait for replicas, mirrors and sourcing streams to catch up, in seconds or with a unit.
            Defaults to one minute.
        type: raw
        version_added: 1.4.0
      restore_options:
        description:
          - >-
            Options for M(natsops.jetstream.jetstream_account_restore) as one dictionary. Each key also has a variable
            of its own, such as O(restore_replicas). The run refuses if the two have different values.
        type: dict
        default: {}
      restore_store:
        description:
          - Object store connection settings, used if O(restore_repository) is a URL such as V(s3://bucket/prefix).
          - Accepts the same keys as C(store) in M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(restore_repository) }}"
      restore_identity_file:
        description:
          - Private key file (age or SSH) for encrypted backups in an object store.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      restore_identity_command:
        description:
          - Command that prints the private key. It runs on the backup host.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      restore_as_of:
        description:
          - >-
            Read the object store as it was at this time, for example before an attack. Include the time zone, as in
            V(2026-12-20T12:00:00Z).
          - Requires a versioned S3 bucket.
        type: str
        default: ""
      restore_fetch_path:
        description:
          - >-
            Staging directory that holds each backup from an object store while its stream is restored. Needs free space
            for the largest stream and its safety backup.
        type: path
        default: "{{ jetstream_fetch_path | default('/var/lib/natsops/fetched') }}"
      restore_reports:
        description:
          - Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default(restore_path ~ '/.reports' if restore_path and '://' not in restore_path else '/var/log/natsops') }}"
