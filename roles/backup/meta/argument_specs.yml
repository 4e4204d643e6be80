---
argument_specs:
  main:
    short_description: Back up the streams of accounts
    description:
      - Backs up every stream of every account into the repository.
      - If something changed, the run creates a new set. Unchanged data is shared with the set before. If nothing
        changed, the run creates no set.
    options:
      backup_accounts:
        description:
          - Accounts to back up, each with C(name) and the connection options of the modules. C(name) is the account's
            name or its id. It also names the account's directory.
          - If the list is empty, the connection comes from the environment variables of the C(nats) command line, and
            the server names the account.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      backup_system:
        description:
          - Connection options with credentials of the system account. With them, the run compares the copies of each
            stream. It fails for a stream whose leader lacks messages of another copy, and keeps its earlier backup.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
        version_added: 1.1.0
      backup_path:
        description:
          - Short way for a first try. Directory of the backups, used for O(backup_repository). The reports go into
            its directory C(.reports), see O(backup_reports).
        type: path
        default: ""
      backup_repository:
        description:
          - Directory of the backups. It contains one directory for each account, with the account's sets.
          - On a host that keeps no disk, the address of a place, such as V(s3://bucket/prefix). Its entry in
            O(backup_copies) then says how to write there, and each other place gets a backup of its own.
        type: path
        default: "{{ backup_path or jetstream_repository | default('/var/backups/nats') }}"
      backup_streams:
        description:
          - Names of the streams, or globs, in every account.
        type: list
        elements: str
        default: ["*"]
      backup_exclude:
        description:
          - Names or globs of streams to leave out.
        type: list
        elements: str
        default: []
      backup_verify:
        description:
          - How to check new backups, as in M(natsops.jetstream.jetstream_account_backup).
        type: str
        choices: [quick, full]
        default: quick
      backup_parallel:
        description:
          - How many streams of an account to transfer at once. From 4 on, very small ones come on top.
        type: int
        default: 4
      backup_mode:
        description:
          - What to transfer of streams that have changed, as in M(natsops.jetstream.jetstream_account_backup).
          - V(as_before) takes full backups, unless the account's newest set has increments. Then it is V(auto).
          - V(auto) transfers only new messages where that is cheaper. Then each moment since the last full backup can be
            restored, but the C(nats) command line needs a merge first.
        type: str
        choices: [as_before, full, incremental, auto]
        default: as_before
      backup_consistent:
        description:
          - Whether the streams of an account have to fit together, so that a restore loses no work between them.
        type: bool
        default: false
      backup_chain_max:
        description:
          - The maximum number of increments behind a full backup. Then the run merges them from its own files, so that
            it never has to transfer a stream completely again. It also merges them if they are larger than the backup.
          - Or their maximum size, with a unit, such as V(2GiB).
          - Sets from before the merge still have the moments in between. V(0) never merges.
          - In an object store, a new full backup takes the place of the merge, at the latest after 32 incremental backups.
        type: str
        default: "100"
      backup_keep:
        description:
          - Which sets to keep. C(last) is a number of sets. C(hourly), C(daily), C(weekly), C(monthly) and C(yearly)
            keep one set for each of so many periods. C(days) and C(within) (such as C(1y6mo)) keep all sets of a time.
          - A set stays if any of them covers it. Empty keeps all sets.
          - The module M(natsops.jetstream.jetstream_backup_prune) describes the rules, and which sets always stay.
        type: dict
        default: {}
      backup_keep_by_account:
        description:
          - Rules for single accounts, by account name. They replace O(backup_keep) for these accounts.
        type: dict
        default: {}
      backup_copies:
        description:
          - Other places that get a copy of every new set. Each has C(dest), such as V(s3://bucket/prefix). It can have
            C(recipients), C(metadata_recipients),
            C(store), C(lock_days), C(lock_mode), C(take_over) and C(resend), as in
            M(natsops.jetstream.jetstream_backup_copy).
          - C(keep) says which copies stay there, with the fields of O(backup_keep). Without it, all stay.
          - With C(show_names), tools show the names of the streams there without a key.
          - If a place fails, the others still get their copies, and the run says how far behind it is. The next run
            sends what is missing.
        type: raw
        default: "{{ jetstream_copies | default([]) }}"
      backup_store:
        description:
          - How to reach the places that have no C(store) of their own.
        type: raw
        default: "{{ jetstream_store | default({}) }}"
      backup_identity_file:
        description:
          - File with a secret key of encrypted places. It is needed if O(backup_repository) is such a place, and to
            compare with the sets of a lost host.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
        version_added: 1.1.0
      backup_identity_command:
        description:
          - A command that prints this key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
        version_added: 1.1.0
      backup_shard_hosts:
        description:
          - Names of all hosts that share the streams of the accounts.
          - Each host has some of the streams in its own O(backup_repository). The places in O(backup_copies) get one set
            with all streams.
          - Give the full list also where a run sees only some of the hosts, as in the slices of a job of AWX.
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
          - Names or ids of accounts whose streams were all deleted on purpose.
          - The run refuses other accounts that have no streams any more, because an account looks empty in the same
            way after its cluster has lost everything.
        type: list
        elements: str
        default: []
      backup_given_up:
        description:
          - Streams that were deleted on purpose, or whose loss you accept, each as C(ACCOUNT > STREAM). The name of the
            stream can be a glob.
          - The repository remembers this. So one run with the name is enough. Streams that applications delete
            regularly can stay in the list.
        type: list
        elements: str
        default: []
      backup_critical_warnings:
        description:
          - Kinds of warnings that count as errors, or V(all), as in M(natsops.jetstream.jetstream_account_backup).
        type: list
        elements: str
        default: []
      backup_accept_warnings:
        description:
          - Kinds of warnings that do not count as errors, with O(backup_critical_warnings=all).
        type: list
        elements: str
        default: []
      backup_lock:
        description:
          - How to prevent two runs at the same time. V(file) is enough if all runs are on one host. V(kv) also keeps
            runs on different hosts apart, with an entry in a key-value bucket of each account.
        type: str
        choices: [file, kv]
        default: file
      backup_lock_wait:
        description:
          - Seconds to wait for the lock of another run, with O(backup_lock=kv).
        type: raw
        default: 0.0
      backup_reports:
        description:
          - Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default(backup_path ~ '/.reports' if backup_path else '/var/log/natsops') }}"
