---
argument_specs:
  main:
    short_description: Restore whole accounts into an empty cluster
    description:
      - Use this role when nothing is left of a cluster. It checks that the new cluster can hold what the backups
        need. It restores every account, with origins before their copies, and compares the streams with the backups.
      - It reports which streams are back, how old their backups are, and what is lost.
      - After a crash, run it again. It continues from where it stopped.
      - Without O(cluster_loss_confirm) it only shows the plan.
    options:
      cluster_loss_system:
        description:
          - Connection options of the modules, with credentials of the system account.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
      cluster_loss_accounts:
        description:
          - Accounts to restore, each with C(name) and connection options.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      cluster_loss_repository:
        description:
          - Directory of the backups. It contains one directory for each account, with the account's sets.
          - It can also be in an object store, such as V(s3://bucket/prefix).
        type: path
        default: "{{ jetstream_repository | default('/var/backups/nats') }}"
      cluster_loss_confirm:
        description:
          - Name of the cluster to restore into, or of the server if it is not clustered. Without it, the run only
            shows the plan.
        type: str
        default: ""
      cluster_loss_set:
        description:
          - Name of the set to take in each account, or V(latest). By default the newest.
        type: str
        default: ""
      cluster_loss_before:
        description:
          - A moment with its zone, as in C(2026-11-22T10:15:00Z). Each stream comes from its last backup before
            then. Use it instead of O(cluster_loss_set).
          - Increments add their messages up to that moment.
        type: str
        default: ""
      cluster_loss_streams:
        description:
          - Names of the streams, or globs, in every account.
        type: list
        elements: str
        default: ["*"]
      cluster_loss_exclude:
        description:
          - Names or globs of streams to leave out.
        type: list
        elements: str
        default: []
      cluster_loss_on_conflict:
        description:
          - What to do if a stream exists and differs from its backup. V(fail) refuses, V(skip) leaves the stream
            alone.
          - V(replace_empty) replaces streams that never had a message. Applications create such streams when they
            start. This role never replaces other streams. Use the runbook restore for that.
          - V(merge) is for applications that already write into the new cluster. Their messages follow those of the
            backup, with new sequences.
        type: str
        choices: [fail, skip, replace_empty, merge]
        default: fail
      cluster_loss_safety_path:
        description:
          - Directory for the safety backups that a merge takes of live streams. It must be outside of all other
            backups. Empty means the repository if that is an object store, else the default of
            M(natsops.jetstream.jetstream_account_restore).
        type: str
        default: "{{ jetstream_safety_path | default('') }}"
        version_added: 1.1.0
      cluster_loss_options:
        description:
          - More options of M(natsops.jetstream.jetstream_account_restore), such as C(replicas),
            C(placement) or C(verify). A merge also takes C(redeliver) and C(allow_data_loss).
        type: dict
        default: {}
      cluster_loss_given_up:
        description:
          - Streams that were deleted on purpose, or whose loss you accept, each as C(ACCOUNT > STREAM).
          - The newest backups or the last picture may contain other streams. The run fails if one of these is
            missing, was recreated, or ends at a lower sequence.
        type: list
        elements: str
        default: []
      cluster_loss_store:
        description:
          - How to reach the object store, if O(cluster_loss_repository) is an address such as V(s3://bucket/prefix).
          - The options are those of C(store) in M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(cluster_loss_repository) }}"
      cluster_loss_identity_file:
        description:
          - File with a secret key of age or SSH, for encrypted backups in an object store.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      cluster_loss_identity_command:
        description:
          - A command that prints this key. It runs on the host that has the backups.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      cluster_loss_as_of:
        description:
          - A moment with its zone, as in V(2026-12-20T12:00:00Z). The run reads the object store as it was then, for
            example before an attack.
          - Needs an S3 bucket that keeps versions.
        type: str
        default: ""
      cluster_loss_fetch_path:
        description:
          - Directory for backups from an object store, each while its stream is restored. It needs room for the
            largest stream and its safety backup.
        type: path
        default: "{{ jetstream_fetch_path | default('/var/lib/natsops/fetched') }}"
      cluster_loss_reports:
        description:
          - Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
