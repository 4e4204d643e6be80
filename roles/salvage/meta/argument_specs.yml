---
argument_specs:
  main:
    short_description: Salvage single-replica streams from a dead server's disk
    description:
      - >-
        Use this role if a server cannot be restarted but its disk is readable. The role backs up single-replica streams
        by running a temporary nats-server on a copy of the disk. It then removes the dead server from the cluster and
        restores those streams.
      - NEVER RESTART THE DEAD SERVER IN ITS CLUSTER. Once removed, it erases its JetStream data within two seconds of starting.
      - Without O(salvage_confirm_dead), the role only shows the plan.
    options:
      salvage_server:
        description: Name of the dead server.
        type: str
        required: true
      salvage_store:
        description:
          - >-
            The dead server's store directory (C(store_dir) in its configuration), mounted on or copied to the backup
            host. The run only reads the store.
          - >-
            If this path has no store and the server is an inventory host with C(jetstream_store_dir), the run fetches
            the store from that host.
        type: path
        required: true
      salvage_confirm_dead:
        description:
          - >-
            To confirm, repeat the server name, but only if you are sure that the server is down. Without it, the run
            only shows the plan.
        type: str
        default: ""
      salvage_path:
        description: Directory for the salvaged backups. If unset and the repository is an object store, they are stored there.
        type: path
        default: "{{ jetstream_salvage_path | default('/var/backups/nats-salvage') }}"
      salvage_server_binary:
        description: The nats-server binary on the backup host. Must be from the same release series as the dead server.
        type: str
        default: "{{ jetstream_server_binary | default('nats-server') }}"
      salvage_account_names:
        description:
          - Account names for store subdirectories that are named by account ID (operator mode).
        type: dict
        default: {}
      salvage_encryption_key:
        description: Encryption key, if the store directory is encrypted.
        type: str
        default: ""
      salvage_cipher:
        description: Cipher, if the store directory is encrypted.
        type: str
        choices: [chachapoly, chacha, aes]
        default: chachapoly
      salvage_commands:
        description:
          - Commands to run on the backup host, by server name. Each command is a list of arguments.
          - >-
            Optional for servers that are inventory hosts. If set, a command replaces the corresponding Ansible action
            on that host.
          - Commands run without a terminal and are killed after O(salvage_wait_timeout) or one minute, whichever is longer.
          - >-
            C(stop) fences the server. C(fetch) copies its store directory to O(salvage_store), for example C([rsync,
            -a, --delete, "n2:/var/lib/nats/", /var/tmp/n2/]). The C(fetch) timeout is at least 6 hours.
        type: raw
        default: "{{ jetstream_commands | default({}) }}"
      salvage_wait_timeout:
        description: Seconds to wait until the streams are fully replicated after the server is removed.
        type: raw
        default: 600.0
      salvage_placement:
        description:
          - >-
            New placement for streams whose current placement matches only dead servers. A dictionary with C(cluster),
            C(tags) or both. If unset, the run reports these streams and leaves them unchanged.
        type: dict
        default: {}
      salvage_system:
        description: Module connection options with system account credentials.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
      salvage_accounts:
        description: All JetStream accounts, each with C(name) and connection options.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      salvage_repository:
        description:
          - >-
            Backup repository (directory or object store URL), with one subdirectory per account. The run ends by
            comparing the streams with these backups.
        type: path
        default: "{{ jetstream_repository | default('/var/backups/nats') }}"
      salvage_repository_store:
        description: >-
          Object store connection settings for O(salvage_repository). See C(store) in
          M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(salvage_repository) }}"
      salvage_identity_file:
        description: Private key file (age or SSH) for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      salvage_identity_command:
        description: Command that prints the private key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      salvage_given_up:
        description:
          - Streams that were deleted intentionally or whose loss you accept, each as C(ACCOUNT > STREAM).
          - >-
            The run fails if any other stream in the latest backups or saved cluster state is missing, recreated, or at
            a lower last sequence.
        type: list
        elements: str
        default: []
      salvage_reports:
        description: Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
