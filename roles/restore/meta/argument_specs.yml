---
argument_specs:
  main:
    short_description: Restore streams from the repository
    description:
      - Restores all or some streams of accounts, from the newest set, a named set, or the newest set before a moment.
        They can go into another account, or get another name.
      - The run first makes a plan. It refuses what cannot work before it changes anything.
    options:
      restore_accounts:
        description:
          - Accounts to restore, each with C(name) and connection options.
          - If the list is empty, the connection comes from the environment variables of the C(nats) command line, and
            the server names the account.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      restore_account:
        description:
          - Restore only this account.
        type: str
        default: ""
      restore_into:
        description:
          - Restore the streams of O(restore_account) into this other account from O(restore_accounts).
        type: str
        default: ""
      restore_system:
        description:
          - Connection options with credentials of the system account. With them, the run sees copies that a stream does
            not follow. It clears such a copy if the backup has its messages, and otherwise refuses.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
        version_added: 1.1.0
      restore_path:
        description:
          - Short way for a first try. Directory of the backups, used for O(restore_repository). The reports go into
            its directory C(.reports), see O(restore_reports).
        type: path
        default: ""
      restore_repository:
        description:
          - Directory of the backups. It contains one directory for each account, with the account's sets.
          - It can also be in an object store, such as V(s3://bucket/prefix).
        type: path
        default: "{{ restore_path or jetstream_repository | default('/var/backups/nats') }}"
      restore_set:
        description:
          - Name of the set to restore, or V(latest). By default the newest.
        type: str
        default: ""
      restore_before:
        description:
          - A moment with its zone, as in C(2026-11-22T10:15:00Z). Each stream comes from its last backup before
            then. Use it instead of O(restore_set).
          - Increments add their messages up to that moment.
        type: str
        default: ""
      restore_streams:
        description:
          - Names of the streams, or globs.
        type: list
        elements: str
        default: ["*"]
      restore_exclude:
        description:
          - Names or globs of streams to leave out.
        type: list
        elements: str
        default: []
      restore_stream_name:
        description:
          - Another name for the restored stream. Then O(restore_streams) must be one stream of one account.
          - A bucket that is restored as C(KV_<bucket>) or C(OBJ_<bucket>) can be used beside the original.
        type: str
        default: ""
      restore_on_conflict:
        description:
          - What to do if a stream exists and differs from its backup. V(fail) refuses, V(skip) leaves the stream
            alone.
          - V(replace) deletes the stream first, and needs O(restore_replace_confirm). V(replace_empty) does the same
            only for streams that never had a message, and needs no confirmation.
          - V(merge) returns the messages that the stream lacks, and keeps the live ones. It needs a confirmation only
            for a work queue or an interest stream, where finished jobs may come again.
        type: str
        choices: [fail, skip, replace, replace_empty, merge]
        default: fail
      restore_replace_confirm:
        description:
          - Names of the streams that the run may delete and replace, or in which a merge may bring finished jobs back.
            Write each as C(account > stream). The account can be a name or an id.
          - If a stream needs this and is not named, the run ends after the plan.
        type: list
        elements: str
        default: []
      restore_safety_backup:
        description:
          - Whether to back up a stream before it is replaced. If the restore fails, the run puts the old stream back
            from this backup. A merge always needs it.
        type: bool
        default: true
      restore_safety_path:
        description:
          - Directory for these safety backups. It must be outside of all other backups. Empty means the repository if
            that is an object store, else the default of M(natsops.jetstream.jetstream_account_restore).
        type: str
        default: "{{ jetstream_safety_path | default('') }}"
      restore_critical_warnings:
        description:
          - Kinds of warnings that count as errors, or V(all), as in M(natsops.jetstream.jetstream_account_restore).
        type: list
        elements: str
        default: []
      restore_accept_warnings:
        description:
          - Kinds of warnings that do not count as errors, with O(restore_critical_warnings=all).
        type: list
        elements: str
        default: []
      restore_options:
        description:
          - More options of M(natsops.jetstream.jetstream_account_restore), such as C(replicas),
            C(placement), C(until), C(subjects) or C(verify). A merge also takes C(redeliver) and C(allow_data_loss).
        type: dict
        default: {}
      restore_store:
        description:
          - How to reach the object store, if O(restore_repository) is an address such as V(s3://bucket/prefix).
          - The options are those of C(store) in M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(restore_repository) }}"
      restore_identity_file:
        description:
          - File with a secret key of age or SSH, for encrypted backups in an object store.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      restore_identity_command:
        description:
          - A command that prints this key. It runs on the host that has the backups.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      restore_as_of:
        description:
          - A moment with its zone, as in V(2026-12-20T12:00:00Z). The run reads the object store as it was then, for
            example before an attack.
          - Needs an S3 bucket that keeps versions.
        type: str
        default: ""
      restore_fetch_path:
        description:
          - Directory for backups from an object store, each while its stream is restored. It needs room for the
            largest stream and its safety backup.
        type: path
        default: "{{ jetstream_fetch_path | default('/var/lib/natsops/fetched') }}"
      restore_reports:
        description:
          - Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default(restore_path ~ '/.reports' if restore_path and '://' not in restore_path else '/var/log/natsops') }}"
