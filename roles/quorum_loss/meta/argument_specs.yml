---
argument_specs:
  main:
    short_description: Recover a cluster that has lost quorum
    description:
      - >-
        Use this role if a cluster has permanently lost most of its servers. If you can restart one of the dead servers
        with its disk, do that instead.
      - >-
        The role verifies that the dead servers are down and the survivors are not stale. It backs up streams that exist
        only on the survivors, and lets the survivors elect a leader (nats-server 2.15). It then removes the dead
        servers and restores the streams that existed only on them.
      - >-
        On older versions, all dead servers must restart under their original names, with their own disks or empty ones.
        The role starts them on their inventory hosts or with O(quorum_loss_commands). If neither is available, it
        prints the manual steps.
      - Without O(quorum_loss_confirm_dead), the role only shows the plan.
    options:
      quorum_loss_dead:
        description: Names of all dead servers.
        type: list
        elements: str
        required: true
      quorum_loss_confirm_dead:
        description:
          - >-
            To confirm, repeat the server names, but only if you are sure that these servers are down. Without them, the
            run only shows the plan.
        type: list
        elements: str
        default: []
      quorum_loss_accept_stale:
        description:
          - >-
            Whether to continue even if the survivors are behind the saved cluster state (O(quorum_loss_last_picture))
            or the backups. All newer data is then lost without warning, including on the dead servers' disks.
        type: bool
        default: false
      quorum_loss_commands:
        description:
          - Commands to run on the backup host, by server name. Each command is a list of arguments.
          - >-
            Optional for servers that are inventory hosts. If set, a command replaces the corresponding Ansible action
            on that host.
          - Commands run without a terminal and are killed after O(quorum_loss_wait_timeout) or one minute, whichever is longer.
          - >-
            C(stop) fences a dead server before the rescue. C(start) restarts it on server versions that do not support
            a rescue. C(copy) copies a survivor's store directory to a safe location before any change, with a timeout
            of at least 6 hours.
        type: raw
        default: "{{ jetstream_commands | default({}) }}"
      quorum_loss_wait_leader:
        description: Seconds to wait for a leader election after starting the servers.
        type: raw
        default: 120
      quorum_loss_wait_timeout:
        description: Seconds to wait until the streams are fully replicated.
        type: raw
        default: 600.0
      quorum_loss_placement:
        description:
          - >-
            New placement for streams whose current placement matches only dead servers. A dictionary with C(cluster),
            C(tags) or both. If unset, the run reports these streams and leaves them unchanged.
        type: dict
        default: {}
      quorum_loss_save_path:
        description:
          - >-
            Directory for backups of streams that exist only on a survivor, taken before any change. If unset and the
            repository is an object store, they are stored there.
        type: path
        default: "{{ jetstream_save_path | default('/var/backups/nats-survivors') }}"
      quorum_loss_system:
        description: Module connection options with system account credentials.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
      quorum_loss_accounts:
        description: All JetStream accounts, each with C(name) and connection options.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      quorum_loss_last_picture:
        description:
          - >-
            Path of the saved cluster state, an earlier M(natsops.jetstream.jetstream_cluster_info) result such as the
            one that C(assess) writes. Used to detect stale survivors. If empty, no saved state is used.
          - The URL of a repository in an object store selects the state that C(assess) saved there.
        type: str
        default: "{{ jetstream_last_picture | default('') }}"
      quorum_loss_repository:
        description: Backup repository (directory or object store URL), with one subdirectory per account.
        type: path
        default: "{{ jetstream_repository | default('/var/backups/nats') }}"
      quorum_loss_store:
        description: >-
          Object store connection settings for O(quorum_loss_repository). See C(store) in
          M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(quorum_loss_repository) }}"
      quorum_loss_identity_file:
        description: Private key file (age or SSH) for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      quorum_loss_identity_command:
        description: Command that prints the private key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      quorum_loss_given_up:
        description:
          - Streams that were deleted intentionally or whose loss you accept, each as C(ACCOUNT > STREAM).
          - >-
            The run fails if any other stream in the latest backups or saved cluster state is missing, recreated, or at
            a lower last sequence.
        type: list
        elements: str
        default: []
      quorum_loss_reports:
        description: Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
