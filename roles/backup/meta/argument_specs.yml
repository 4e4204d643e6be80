---
argument_specs:
  main:
    short_description: Back up JetStream accounts
    description:
      - Backs up every stream of every account into the repository.
      - A run creates a new backup set only if something changed. Unchanged data is shared with the previous set.
    options:
      backup_accounts:
        description:
          - >-
            Accounts to back up, each with C(name) and module connection options. C(name) is the account name or ID, and
            determines the account's backup directory.
          - >-
            If the list is empty, the role connects with the C(nats) CLI environment variables and gets the account name
            from the server.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      backup_system:
        description:
          - >-
            Connection options with system account credentials, used to compare each stream's replicas. If the leader is
            missing messages that another replica has, the stream fails and keeps its previous backup.
          - They also let the run back up the account JWTs, and report accounts that have streams, but no credentials.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
        version_added: 1.1.0
      backup_ignore_accounts:
        description:
          - Names or IDs of accounts that need no backup. The run does not warn if they have streams, but no credentials.
        type: list
        elements: str
        default: "{{ jetstream_ignore_accounts | default([]) }}"
        version_added: 1.3.0
      backup_path:
        description:
          - >-
            Shortcut for getting started. Uses this directory as O(backup_repository), and its C(.reports) subdirectory
            for reports (see O(backup_reports)).
        type: path
        default: ""
      backup_repository:
        description:
          - Backup repository, with one subdirectory of backup sets per account.
          - >-
            On a host without persistent storage, use an object store URL, such as V(s3://bucket/prefix). Its entry in
            O(backup_copies) provides the settings for writing to it, and every other destination gets a separate
            backup.
        type: path
        default: "{{ backup_path or jetstream_repository | default('/var/backups/nats') }}"
      backup_streams:
        description:
          - Streams to include in every account, as names or glob patterns.
          - An entry such as V(APP>ORDERS) applies to one account. The run skips an account to which no entry applies.
        type: list
        elements: str
        default: ["*"]
      backup_exclude:
        description:
          - Streams to exclude, as names or glob patterns.
        type: list
        elements: str
        default: []
      backup_verify:
        description:
          - Verification level for new backups, as in M(natsops.jetstream.jetstream_account_backup).
        type: str
        choices: [quick, full]
        default: quick
      backup_parallel:
        description:
          - >-
            Number of streams per account to transfer in parallel. At 4 or more, very small streams are transferred in
            addition to this number, and four accounts are backed up at once.
        type: int
        default: 4
      backup_mode:
        description:
          - Backup mode for changed streams, as in M(natsops.jetstream.jetstream_account_backup).
          - >-
            V(as_before) acts like V(auto) if the account's latest backup set has incremental backups. Otherwise it
            takes full backups.
          - >-
            V(auto) transfers only new messages when that is cheaper. You can then restore to any point in time since
            the last full backup. The C(nats) CLI can restore such a chain only after consolidation.
        type: str
        choices: [as_before, full, incremental, auto]
        default: as_before
      backup_consistent:
        description:
          - >-
            Whether to keep an account's backups consistent across streams, so that a restore loses no work passed
            between streams.
        type: bool
        default: false
      backup_chain_max:
        description:
          - >-
            Maximum number of incremental backups in a chain. At this limit, or when they outgrow the full backup, the
            run consolidates the chain locally without transferring the stream again.
          - A value with a unit, such as V(2GiB), limits their total size instead.
          - Earlier backup sets keep the intermediate recovery points. V(0) disables consolidation.
          - In an object store, the run takes a new full backup instead.
          - The number does not apply while a continuous backup extends the same chains.
        type: str
        default: "100"
      backup_keep:
        description:
          - >-
            Retention rules. C(last) keeps that number of backup sets. C(hourly), C(daily), C(weekly), C(monthly) and
            C(yearly) keep one set per period, for that number of periods. C(days) and C(within) (such as C(1y6mo)) keep
            all sets in that time span. C(recovery_window) keeps every recovery point in that time span; for continuous
            backups, the default is up to 7 days.
          - A set is kept if any rule matches it. Without rules, all sets are kept.
          - See M(natsops.jetstream.jetstream_backup_prune) for details, and for the sets that are never pruned.
        type: dict
        default: {}
      backup_keep_by_account:
        description:
          - Retention rules by account name. They replace O(backup_keep) for those accounts.
        type: dict
        default: {}
      backup_copies:
        description:
          - >-
            Destinations that receive an off-site copy of every new backup set. Each entry needs C(dest), such as
            V(s3://bucket/prefix). Optional keys are C(recipients), C(metadata_recipients), C(store), C(lock_days),
            C(lock_mode), C(take_over) and C(resend), as in M(natsops.jetstream.jetstream_backup_copy).
          - C(keep) sets the destination's retention rules, in the format of O(backup_keep). Without it, all copies are kept.
          - C(show_names) makes stream names at the destination readable without a key.
          - >-
            A failed destination does not block the others. The run reports how far behind it is, and the next run
            uploads the missing data.
        type: raw
        default: "{{ jetstream_copies | default([]) }}"
      backup_store:
        description:
          - Object store connection settings for destinations without their own C(store).
        type: raw
        default: "{{ jetstream_store | default({}) }}"
      backup_identity_file:
        description:
          - >-
            Private key file for encrypted destinations. Required if O(backup_repository) is encrypted, and for
            comparison with the backup sets of a lost backup host.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
        version_added: 1.1.0
      backup_identity_command:
        description:
          - Command that prints the private key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
        version_added: 1.1.0
      backup_shard_hosts:
        description:
          - Names of all hosts in a sharded backup.
          - >-
            Each host backs up its share of the streams to its own O(backup_repository). The destinations in
            O(backup_copies) receive one backup set with all streams.
          - List all hosts even if a run targets only some of them, as AWX job slices do.
        type: list
        elements: str
        default: []
      backup_shard_host:
        description:
          - Name of this host in O(backup_shard_hosts).
        type: str
        default: "{{ inventory_hostname }}"
      backup_emptied:
        description:
          - Names or IDs of accounts whose streams were all deleted intentionally.
          - The run refuses any other account that no longer has streams, because total data loss looks the same.
        type: list
        elements: str
        default: []
      backup_given_up:
        description:
          - >-
            Streams that were deleted intentionally or whose loss you accept, each as C(ACCOUNT > STREAM). The stream
            name can be a glob pattern.
          - >-
            The repository records the accepted loss, so listing a stream for one run is enough. Streams that
            applications delete regularly can stay in the list.
        type: list
        elements: str
        default: []
      backup_critical_warnings:
        description:
          - Warning codes to treat as errors, or V(all), as in M(natsops.jetstream.jetstream_account_backup).
        type: list
        elements: str
        default: []
      backup_accept_warnings:
        description:
          - Warning codes to exempt from O(backup_critical_warnings=all).
        type: list
        elements: str
        default: []
      backup_lock:
        description:
          - >-
            Lock that prevents concurrent runs. V(file) is sufficient on a single host. V(kv) works across hosts, using
            a key-value bucket in each account.
        type: str
        choices: [file, kv]
        default: file
      backup_lock_wait:
        description:
          - Seconds to wait for another run to release the lock. Applies with O(backup_lock=kv).
        type: raw
        default: 0.0
      backup_reports:
        description:
          - Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default(backup_path ~ '/.reports' if backup_path else '/var/log/natsops') }}"
