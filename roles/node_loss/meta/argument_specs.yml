---
argument_specs:
  main:
    short_description: Heal a cluster that has lost a server
    description:
      - Counts the votes first. If the disk of the dead server is lost, the role removes the server and waits until
        every stream is whole again. Then it restores what only that server held, from the newest backup.
      - If the disk may return, the role keeps the server's place and its data instead (nats-server 2.15). On older
        versions it says how to save the disk.
      - Without O(node_loss_confirm_dead) it only shows the plan.
    options:
      node_loss_server:
        description: Name of the dead server.
        type: str
        required: true
      node_loss_disk:
        description: Whether the disk of the dead server may come back. V(unknown) means the same as V(intact).
        type: str
        choices: [intact, lost, unknown]
        default: unknown
      node_loss_confirm_dead:
        description:
          - The same name again. Set it only if you are sure that the server is off. Without it, the run only shows
            the plan.
        type: str
        default: ""
      node_loss_accept_no_spare:
        description:
          - Whether to remove the server although no other one can take its copies. These streams then have fewer copies
            until you start a server with a new name.
        type: bool
        default: true
      node_loss_commands:
        description:
          - Commands for each server name, which run on the play's host. Each is a list of words.
          - A server that is an inventory host needs none. Its command replaces what Ansible would do there.
          - A command has no terminal, and is killed after O(node_loss_wait_timeout), at the earliest after a minute.
          - C(stop) fences a server that the run removes, such as C([docker, stop, n2]).
            C(start) starts a server whose disk is intact.
        type: raw
        default: "{{ jetstream_commands | default({}) }}"
      node_loss_service:
        description:
          - Name of the service on the dead server's inventory host. Another value than the default wins over the host
            variable C(jetstream_service).
        type: str
        default: nats-server
      node_loss_wait_return:
        description:
          - Seconds to wait for the return of a server that alone holds something, if its disk is not lost.
        type: raw
        default: 600
      node_loss_wait_timeout:
        description: Seconds to wait until the streams are whole.
        type: raw
        default: 600.0
      node_loss_placement:
        description:
          - New placement for streams whose own placement (tags, or a cluster) fits only dead servers, as a dictionary
            with C(cluster), C(tags), or both. Without it, the run leaves these streams as they are, and names them.
        type: dict
        default: {}
      node_loss_system:
        description: Connection options of the modules, with credentials of the system account.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
      node_loss_accounts:
        description: All accounts with JetStream, each with C(name) and connection options.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      node_loss_last_picture:
        description:
          - Path of an earlier result of M(natsops.jetstream.jetstream_cluster_info). It shows the last sequences of the
            dead server's streams.
          - Empty means the one that the role assess keeps in O(node_loss_reports), unless it is missing or damaged.
        type: str
        default: "{{ jetstream_last_picture | default('') }}"
      node_loss_repository:
        description: Directory or object store address of the backups, with one directory for each account.
        type: path
        default: "{{ jetstream_repository | default('/var/backups/nats') }}"
      node_loss_store:
        description: How to reach the object store of O(node_loss_repository), as C(store) of M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(node_loss_repository) }}"
      node_loss_identity_file:
        description: File with a secret key of age or SSH, for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      node_loss_identity_command:
        description: A command that prints this key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      node_loss_given_up:
        description:
          - Streams that were deleted on purpose, or whose loss you accept, each as C(ACCOUNT > STREAM).
          - The newest backups or the last picture may contain other streams. The run fails if one of these is
            missing, was recreated, or ends at a lower sequence.
        type: list
        elements: str
        default: []
      node_loss_reports:
        description: Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
