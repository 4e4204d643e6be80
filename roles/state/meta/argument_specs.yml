---
argument_specs:
  main:
    short_description: Compare accounts with their declaration, and make them as declared
    description:
      - Compares the streams, buckets and consumers of each account with a declaration in YAML files.
      - It changes an account only if O(state_confirm) names it. Without that, the report has the plan and the command for it.
    options:
      state_accounts:
        description:
          - Accounts, each with C(name) and the connection options of the modules.
          - If the list is empty, the connection comes from the environment variables of the C(nats) command line, and
            the server names the account.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      state_account:
        description:
          - Name of one account. By default the run looks at all of them.
        type: str
        default: ""
      state_declared:
        description:
          - Directory of the declarations on the host that runs the play. For each account it has a file C(<account>.yml), or a
            directory C(<account>) with several files.
          - For a single account it can also be the file itself.
        type: path
        default: "{{ jetstream_declared | default('/etc/natsops') }}"
      state_against:
        description:
          - What to compare with. V(live) is the account on the servers. V(backup) is its newest backup in
            O(state_repository), which needs no server.
        type: str
        choices: [live, backup]
        default: live
      state_repository:
        description:
          - Directory or object store address of the backups, for O(state_against=backup).
          - An object store also takes the backups of O(state_recreate=backup), unless O(state_backup_path) is set.
        type: path
        default: "{{ jetstream_repository | default('/var/backups/nats') }}"
      state_store:
        description: How to reach the object store of O(state_repository), as C(store) of M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(state_repository) }}"
      state_identity_file:
        description: File with a secret key of age or SSH, for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      state_identity_command:
        description: A command that prints this key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      state_streams:
        description:
          - Names of the streams that count, or globs.
        type: list
        elements: str
        default: ["*"]
      state_exclude:
        description:
          - Names or globs of streams that do not count.
        type: list
        elements: str
        default: []
      state_fail_on:
        description:
          - Kinds of differences that make the run fail if they are still there at its end.
        type: list
        elements: str
        choices: [missing, extra, drifted]
        default: []
      state_confirm:
        description:
          - Accounts that may be changed. V(APP) allows to create and to update. If streams or consumers are deleted, their
            number must follow, for example V(APP 3). The report has the right text.
        type: list
        elements: str
        default: []
      state_prune:
        description:
          - Also delete streams and consumers that nobody declared.
        type: bool
        default: false
      state_allow_data_loss:
        description:
          - Also make changes that delete messages, for example a smaller C(max_age). That includes changes that take
            the last consumer from messages of an interest or work-queue stream.
        type: bool
        default: false
      state_recreate:
        description:
          - V(backup) also makes changes that need a new stream. The stream is backed up, deleted, and restored with the new
            configuration.
        type: str
        choices: [never, backup]
        default: never
      state_backup_path:
        description:
          - Directory for backups of streams before they are deleted, as in M(natsops.jetstream.jetstream_account_apply).
          - It can also be the address in O(state_repository).
        type: path
        default: ""
      state_wait_timeout:
        description:
          - The longest time to wait until the servers have carried out a change of replicas or placement, in seconds.
        type: raw
        default: 600.0
        version_added: 1.1.0
      state_reports:
        description:
          - Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
