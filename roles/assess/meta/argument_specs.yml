---
argument_specs:
  main:
    short_description: Report what is wrong and what a loss would cost
    description:
      - Examines the cluster and the backups. Reports in a minute what is wrong, the worst first, and what to run
        next.
      - Writes a picture of the cluster beside the reports. Later it shows which streams a dead server held, and the
        last sequence of each.
    options:
      assess_system:
        description:
          - Connection options of the modules, with credentials of the system account.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
      assess_accounts:
        description:
          - Accounts with JetStream, each with C(name) and connection options. Only they show what a dead server alone
            held.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      assess_path:
        description:
          - Short way for a first try. Directory of the backups, used for O(assess_repository). The reports go into
            its directory C(.reports), see O(assess_reports).
        type: path
        default: ""
      assess_repository:
        description:
          - Directory of the backups. It contains one directory for each account, with the account's sets.
          - It can also be in an object store, such as V(s3://bucket/prefix).
        type: path
        default: "{{ assess_path or jetstream_repository | default('/var/backups/nats') }}"
      assess_simulate_loss:
        description:
          - Servers whose loss to simulate, by name or as V(tag:<tag>). Each entry is a loss of its own. To lose
            several servers at once, write them in one entry, separated by commas.
        type: list
        elements: str
        default: []
      assess_given_up:
        description:
          - Streams that were deleted on purpose, or whose loss you accept, each as C(ACCOUNT > STREAM).
          - The run then reports no finding if such a stream is missing, was recreated, or is shorter than in the
            newest backups or the last picture. The next picture forgets its old state.
        type: list
        elements: str
        default: []
      assess_max_age:
        description:
          - Seconds after which the backup of a stream is too old. The default is 26 hours, which fits a backup every
            night.
        type: raw
        default: 93600.0
      assess_max_unverified:
        description:
          - Seconds after which the last full check of an account's backups is too long ago. The default is 8 days, which
            fits the runbook verify every week. 0 means no limit.
        type: raw
        default: 691200.0
      assess_fail_on:
        description:
          - Whether the run fails if there is a V(critical) finding, or a V(warning) or worse. This is for schedulers.
        type: str
        choices: [none, warning, critical]
        default: none
      assess_sample_interval:
        description:
          - Seconds between two looks while something is in doubt.
        type: raw
        default: 12.0
      assess_site:
        description:
          - Connection options of a standby site, in the account of its streams. Then the report also has the proven
            lag of its mirrors.
        type: raw
        default: "{{ jetstream_site | default({}) }}"
      assess_origin:
        description:
          - Connection options of the other site, in the same account, with O(assess_site).
        type: raw
        default: "{{ jetstream_origin | default({}) }}"
      assess_store:
        description:
          - How to reach the object store, if O(assess_repository) is an address such as V(s3://bucket/prefix).
          - The options are those of C(store) in M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(assess_repository) }}"
      assess_identity_file:
        description:
          - File with a secret key of age or SSH, for encrypted backups in an object store.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      assess_identity_command:
        description:
          - A command that prints this key. It runs on the host that has the backups.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      assess_reports:
        description:
          - Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default(assess_path ~ '/.reports' if assess_path and '://' not in assess_path else '/var/log/natsops') }}"
