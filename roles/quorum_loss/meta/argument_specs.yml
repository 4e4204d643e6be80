---
argument_specs:
  main:
    short_description: Bring a cluster back that has lost its quorum
    description:
      - Use this role if most servers of a cluster are gone for good. If you can start one of the dead servers again
        with its disk, do that instead.
      - The role proves that the dead servers are dead, and that the survivors are not stale. It backs up what only
        the survivors hold, and lets them elect a leader (nats-server 2.15). Then it removes the dead servers, and
        restores what only these held.
      - On older versions, servers with all the old names have to start again, with their disks or with empty ones.
        The run starts them on their inventory hosts or with O(quorum_loss_commands). Otherwise it prints the exact steps for you.
      - Without O(quorum_loss_confirm_dead) it only shows the plan.
    options:
      quorum_loss_dead:
        description: Names of all dead servers.
        type: list
        elements: str
        required: true
      quorum_loss_confirm_dead:
        description:
          - The same names again. Set them only if you are sure that these servers are off. Without them, the run only
            shows the plan.
        type: list
        elements: str
        default: []
      quorum_loss_accept_stale:
        description:
          - Whether to go on although the survivors are older than O(quorum_loss_last_picture) or the backups.
            Everything that came later is then lost without a warning, also on the disks of the dead servers.
        type: bool
        default: false
      quorum_loss_commands:
        description:
          - Commands for each server name, which run on the play's host. Each is a list of words.
          - A server that is an inventory host needs none. Its command replaces what Ansible would do there.
          - A command has no terminal, and is killed after O(quorum_loss_wait_timeout), at the earliest after a minute.
          - C(stop) fences a dead server before the rescue. C(start) starts it again, on versions without a rescue.
            C(copy) copies the store directory of a survivor to a safe place, before the run changes anything. It gets at
            least 6 hours.
        type: raw
        default: "{{ jetstream_commands | default({}) }}"
      quorum_loss_wait_leader:
        description: Seconds to wait for a leader after the servers were started.
        type: raw
        default: 120
      quorum_loss_wait_timeout:
        description: Seconds to wait until the streams are whole.
        type: raw
        default: 600.0
      quorum_loss_placement:
        description:
          - New placement for streams whose own placement (tags, or a cluster) fits only dead servers, as a dictionary
            with C(cluster), C(tags), or both. Without it, the run leaves these streams as they are, and names them.
        type: dict
        default: {}
      quorum_loss_save_path:
        description:
          - Directory for the backups of streams that only a survivor holds. The run makes them before it changes
            anything. If it is not set, a repository in an object store takes them.
        type: path
        default: "{{ jetstream_save_path | default('/var/backups/nats-survivors') }}"
      quorum_loss_system:
        description: Connection options of the modules, with credentials of the system account.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
      quorum_loss_accounts:
        description: All accounts with JetStream, each with C(name) and connection options.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      quorum_loss_last_picture:
        description:
          - Path of an earlier result of M(natsops.jetstream.jetstream_cluster_info), such as the one that the role
            assess writes. It shows whether the survivors are stale. Empty means none.
          - The address of a repository in an object store means the state that assess saved there.
        type: str
        default: "{{ jetstream_last_picture | default('') }}"
      quorum_loss_repository:
        description: Directory or object store address of the backups, with one directory for each account.
        type: path
        default: "{{ jetstream_repository | default('/var/backups/nats') }}"
      quorum_loss_store:
        description: How to reach the object store of O(quorum_loss_repository), as C(store) of M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(quorum_loss_repository) }}"
      quorum_loss_identity_file:
        description: File with a secret key of age or SSH, for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      quorum_loss_identity_command:
        description: A command that prints this key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      quorum_loss_given_up:
        description:
          - Streams that were deleted on purpose, or whose loss you accept, each as C(ACCOUNT > STREAM).
          - The newest backups or the last picture may contain other streams. The run fails if one of these is
            missing, was recreated, or ends at a lower sequence.
        type: list
        elements: str
        default: []
      quorum_loss_reports:
        description: Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
