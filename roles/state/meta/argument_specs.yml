---
argument_specs:
  main:
    short_description: Detect configuration drift and apply the declared state
    description:
      - Compares each account's streams, buckets and consumers with the state declared in YAML files.
      - >-
        Changes only the accounts listed in O(state_confirm). For other accounts, the report shows the plan and the
        command to apply it.
    options:
      state_accounts:
        description:
          - Accounts, each with C(name) and module connection options.
          - >-
            If the list is empty, the role connects with the C(nats) CLI environment variables and gets the account name
            from the server.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      state_account:
        description:
          - Limit the run to this account. By default, all accounts are compared.
        type: str
        default: ""
      state_system:
        description:
          - >-
            Connection options with system account credentials. With them, the run does not create a stream whose files
            a server has but cannot load, unless O(state_allow_data_loss=true).
        type: raw
        default: "{{ jetstream_system | default({}) }}"
        version_added: 1.4.0
      state_declared:
        description:
          - >-
            Directory of declarations on the backup host. For each account, it contains an C(<account>.yml) file or an
            C(<account>) directory with several files.
          - For a single account, this can be the path of the file.
        type: path
        default: "{{ jetstream_declared | default('/etc/natsops') }}"
      state_against:
        description:
          - >-
            What to compare the declaration with. V(live) uses the account on the servers. V(backup) uses its latest
            backup in O(state_repository), and needs no server.
        type: str
        choices: [live, backup]
        default: live
      state_repository:
        description:
          - Backup repository (directory or object store URL), for O(state_against=backup).
          - >-
            If it is an object store, the backups for O(state_recreate=backup) are also stored there unless
            O(state_backup_path) is set.
        type: path
        default: "{{ jetstream_repository | default('/var/backups/nats') }}"
      state_store:
        description: >-
          Object store connection settings for O(state_repository). See C(store) in
          M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(state_repository) }}"
      state_identity_file:
        description: Private key file (age or SSH) for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      state_identity_command:
        description: Command that prints the private key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      state_streams:
        description:
          - Streams to include, as names or glob patterns.
        type: list
        elements: str
        default: ["*"]
      state_exclude:
        description:
          - Streams to exclude, as names or glob patterns.
        type: list
        elements: str
        default: []
      state_fail_on:
        description:
          - Types of drift that fail the run if they remain at the end.
        type: list
        elements: str
        choices: [missing, extra, drifted]
        default: []
      state_confirm:
        description:
          - >-
            Accounts that the run may change. V(APP) allows creation and updates. To allow deletions, append the number
            of streams and consumers to delete, such as V(APP 3). The report shows the exact value.
        type: list
        elements: str
        default: []
      state_prune:
        description:
          - Whether to delete undeclared streams and consumers.
        type: bool
        default: false
      state_allow_data_loss:
        description:
          - >-
            Whether to apply changes that delete messages, such as a lower C(max_age). This includes changes that leave
            messages in an interest or work queue stream without a consumer.
        type: bool
        default: false
      state_recreate:
        description:
          - >-
            V(backup) allows changes that require recreating a stream. The stream is backed up, deleted, and restored
            with the new configuration.
        type: str
        choices: [never, backup]
        default: never
      state_backup_path:
        description:
          - Directory for backups taken before streams are deleted, as in M(natsops.jetstream.jetstream_account_apply).
          - Can also be the URL in O(state_repository).
        type: path
        default: ""
      state_wait_timeout:
        description:
          - Seconds to wait for a replica count or placement change to complete.
        type: raw
        default: 600.0
        version_added: 1.1.0
      state_reports:
        description:
          - Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
