---
argument_specs:
  main:
    short_description: Replace server disks one at a time
    version_added: 1.1.0
    description:
      - >-
        The role moves unreplicated data off a server, stops the server, and verifies that the other servers have all
        data. It then wipes the disk and restarts the server under the same name. It continues with the next server only
        after every replica has caught up.
      - Controls the servers through C(jetstream_kubernetes), or through the C(stop), C(wipe) and C(start) commands.
      - Without O(replace_disks_confirm), the role only shows the plan.
    options:
      replace_disks_servers:
        description: Servers whose disks to replace. An empty list selects all cluster members, or all pods of the StatefulSet.
        type: list
        elements: str
        default: []
      replace_disks_confirm:
        description: To confirm, list the names of all affected servers. Otherwise the run only shows the plan.
        type: list
        elements: str
        default: []
      replace_disks_keep_store:
        description:
          - Whether an inventory host keeps the old store on its disk. V(false) deletes it once other servers have all its data.
          - A kept store needs free space, and lowers the storage limit of a server without C(max_file_store).
        type: bool
        default: true
        version_added: 1.3.0
      replace_disks_commands:
        description:
          - Commands to run on the backup host, by server name. Each command is a list of arguments.
          - >-
            Optional for servers that are inventory hosts. If set, a command replaces the corresponding Ansible action
            on that host.
          - Commands run without a terminal and are killed after O(replace_disks_wait_timeout) or one minute, whichever is longer.
          - >-
            C(stop) must return only once the server is down, and keep it down. C(wipe) provides an empty disk. C(start)
            starts the server.
        type: raw
        default: "{{ jetstream_commands | default({}) }}"
      replace_disks_wait_timeout:
        description: Seconds to wait for each stream move, and for each server to catch up.
        type: raw
        default: 600.0
      replace_disks_system:
        description: Module connection options with system account credentials.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
      replace_disks_accounts:
        description: All JetStream accounts, each with C(name) and connection options.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      replace_disks_repository:
        description: Backup repository (directory or object store URL). The run ends by comparing the streams with these backups.
        type: path
        default: "{{ jetstream_repository | default('/var/backups/nats') }}"
      replace_disks_store:
        description: >-
          Object store connection settings for O(replace_disks_repository). See C(store) in
          M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(replace_disks_repository) }}"
      replace_disks_identity_file:
        description: Private key file (age or SSH) for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      replace_disks_identity_command:
        description: Command that prints the private key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      replace_disks_given_up:
        description:
          - Streams that were deleted intentionally or whose loss you accept, each as C(ACCOUNT > STREAM).
          - >-
            The run fails if any other stream in the latest backups or saved cluster state is missing, recreated, or at
            a lower last sequence.
        type: list
        elements: str
        default: []
      replace_disks_reports:
        description: Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
