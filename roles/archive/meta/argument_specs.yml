---
argument_specs:
  main:
    short_description: Archive the new messages of an account every few seconds
    description:
      - Follows one account, and writes what is new into the repository after each interval.
      - The run ends after O(archive_duration), or after a signal. The next run continues without a gap.
    options:
      archive_accounts:
        description:
          - Accounts, each with C(name) and the connection options of the modules. C(name) is the account's name or its
            id. It also names the account's directory.
          - If the list is empty, the connection comes from the environment variables of the C(nats) command line, and
            the server names the account.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      archive_account:
        description:
          - Name of the account to follow. Needed if there are several. Each account needs a run of its own.
        type: str
        default: ""
      archive_path:
        description:
          - Short way for a first try. Directory of the backups, used for O(archive_repository). The reports go into
            its directory C(.reports), see O(archive_reports).
        type: path
        default: ""
      archive_repository:
        description:
          - Directory of the backups. It contains one directory for each account, with the account's sets.
          - Or the address of an object store, such as V(s3://bucket/prefix).
        type: path
        default: "{{ archive_path or jetstream_repository | default('/var/backups/nats') }}"
      archive_copies:
        description:
          - The entry whose C(dest) is O(archive_repository) says how to write there, as for the role C(backup). The other
            entries are ignored.
        type: raw
        default: "{{ jetstream_copies | default([]) }}"
        version_added: 1.2.0
      archive_store:
        description:
          - How to reach the object store, if its entry has no C(store).
        type: raw
        default: "{{ jetstream_store | default({}) }}"
        version_added: 1.2.0
      archive_identity_file:
        description:
          - File with a secret key, if the repository is encrypted. A key of its C(metadata_recipients) is enough.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
        version_added: 1.2.0
      archive_identity_command:
        description:
          - A command that prints this key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
        version_added: 1.2.0
      archive_streams:
        description:
          - Names of the streams, or globs.
        type: list
        elements: str
        default: ["*"]
      archive_exclude:
        description:
          - Names or globs of streams to leave out.
        type: list
        elements: str
        default: []
      archive_interval:
        description:
          - Seconds from one increment to the next, from 5 to 3600. A loss costs about that much.
        type: raw
        default: 10.0
      archive_duration:
        description:
          - Seconds after which the run writes the last increment and ends. 0 means that only a signal ends it.
          - Choose it so that the run ends before the next one starts.
        type: raw
        default: 3540.0
      archive_chain_max:
        description:
          - The maximum number of increments behind a full backup. Then a new full backup ends the chain. 0 means 10000.
          - Or their maximum size, with a unit, such as V(2GiB).
        type: str
        default: "0"
      archive_metrics:
        description:
          - File for the node exporter's textfile collector. The run renews the recovery points in it all the time.
        type: path
        default: "{{ (jetstream_metrics | default({})).dest | default('') }}"
      archive_lock:
        description:
          - How to prevent two runs for one account. V(file) is enough on one host. V(kv) holds an entry of a key-value
            bucket in the account.
        type: str
        choices: [file, kv]
        default: file
      archive_lock_wait:
        description:
          - Seconds to wait for the end of another run.
        type: raw
        default: 60.0
      archive_reports:
        description:
          - Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default(archive_path ~ '/.reports' if archive_path else '/var/log/natsops') }}"
