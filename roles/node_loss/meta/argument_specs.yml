---
argument_specs:
  main:
    short_description: Repair a cluster that has lost a server
    description:
      - >-
        Checks quorum first. If the dead server's disk is lost, the role removes the server and waits until all streams
        are fully replicated. Streams that existed only on that server are then restored from the latest backup.
      - >-
        If the disk may be recoverable, the role preserves the server's membership and data instead (nats-server 2.15).
        On older versions, it explains how to salvage the disk.
      - Without O(node_loss_confirm_dead), the role only shows the plan.
    options:
      node_loss_server:
        description: Name of the dead server.
        type: str
        required: true
      node_loss_disk:
        description: State of the dead server's disk. Use V(intact) if it may be recoverable. V(unknown) is treated as V(intact).
        type: str
        choices: [intact, lost, unknown]
        default: unknown
      node_loss_confirm_dead:
        description:
          - >-
            To confirm, repeat the server name, but only if you are sure that the server is down. Without it, the run
            only shows the plan.
        type: str
        default: ""
      node_loss_accept_no_spare:
        description:
          - >-
            Whether to remove the server even if no spare server can host its replicas. The affected streams stay
            under-replicated until you start a server with a new name.
        type: bool
        default: true
      node_loss_commands:
        description:
          - Commands to run on the backup host, by server name. Each command is a list of arguments.
          - >-
            Optional for servers that are inventory hosts. If set, a command replaces the corresponding Ansible action
            on that host.
          - Commands run without a terminal and are killed after O(node_loss_wait_timeout) or one minute, whichever is longer.
          - >-
            C(stop) fences the server before its removal, for example C([docker, stop, n2]). C(start) starts a server
            whose disk is intact.
        type: raw
        default: "{{ jetstream_commands | default({}) }}"
      node_loss_service:
        description:
          - >-
            Service name on the dead server's inventory host. A non-default value overrides the C(jetstream_service)
            host variable.
        type: str
        default: nats-server
      node_loss_wait_return:
        description:
          - Seconds to wait for the server to return, if it holds unreplicated data and its disk is not lost.
        type: raw
        default: 600
      node_loss_wait_timeout:
        description: Seconds to wait until the streams are fully replicated.
        type: raw
        default: 600.0
      node_loss_placement:
        description:
          - >-
            New placement for streams whose current placement matches only dead servers. A dictionary with C(cluster),
            C(tags) or both. If unset, the run reports these streams and leaves them unchanged.
        type: dict
        default: {}
      node_loss_system:
        description: Module connection options with system account credentials.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
      node_loss_accounts:
        description: All JetStream accounts, each with C(name) and connection options.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      node_loss_last_picture:
        description:
          - >-
            Path of the saved cluster state, an earlier result of M(natsops.jetstream.jetstream_cluster_info). It
            provides the last sequences of the dead server's streams.
          - >-
            If empty, the role uses the state that C(assess) saved in O(node_loss_reports), unless that file is missing
            or damaged.
        type: str
        default: "{{ jetstream_last_picture | default('') }}"
      node_loss_repository:
        description: Backup repository (directory or object store URL), with one subdirectory per account.
        type: path
        default: "{{ jetstream_repository | default('/var/backups/nats') }}"
      node_loss_store:
        description: >-
          Object store connection settings for O(node_loss_repository). See C(store) in
          M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(node_loss_repository) }}"
      node_loss_identity_file:
        description: Private key file (age or SSH) for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      node_loss_identity_command:
        description: Command that prints the private key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      node_loss_given_up:
        description:
          - Streams that were deleted intentionally or whose loss you accept, each as C(ACCOUNT > STREAM).
          - >-
            The run fails if any other stream in the latest backups or saved cluster state is missing, recreated, or at
            a lower last sequence.
        type: list
        elements: str
        default: []
      node_loss_reports:
        description: Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
