---
argument_specs:
  main:
    short_description: Remove servers from a cluster permanently
    version_added: 1.1.0
    description:
      - >-
        Moves all streams off the selected servers, then stops and removes the servers one at a time. On Kubernetes, it
        then scales down the StatefulSet.
      - Controls the servers through C(jetstream_kubernetes), or through the C(stop) command.
      - Without O(scale_down_confirm), the role only shows the plan.
    options:
      scale_down_servers:
        description: Servers to remove. On Kubernetes, these must be the pods with the highest ordinals.
        type: list
        elements: str
        required: true
      scale_down_confirm:
        description: To confirm, list the names of all affected servers. Otherwise the run only shows the plan.
        type: list
        elements: str
        default: []
      scale_down_commands:
        description:
          - Commands to run on the backup host, by server name. Each command is a list of arguments.
          - >-
            Optional for servers that are inventory hosts. If set, a command replaces the corresponding Ansible action
            on that host.
          - Commands run without a terminal and are killed after O(scale_down_wait_timeout) or one minute, whichever is longer.
          - >-
            C(stop) must return only once the server is down, and keep it down permanently. The optional C(start)
            restarts a server that was assigned a new stream just before it stopped.
        type: raw
        default: "{{ jetstream_commands | default({}) }}"
      scale_down_wait_timeout:
        description: Seconds to wait for each stream move and each server removal.
        type: raw
        default: 600.0
      scale_down_system:
        description: Module connection options with system account credentials.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
      scale_down_accounts:
        description: All JetStream accounts, each with C(name) and connection options.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      scale_down_repository:
        description: Backup repository (directory or object store URL). The run ends by comparing the streams with these backups.
        type: path
        default: "{{ jetstream_repository | default('/var/backups/nats') }}"
      scale_down_store:
        description: >-
          Object store connection settings for O(scale_down_repository). See C(store) in
          M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(scale_down_repository) }}"
      scale_down_identity_file:
        description: Private key file (age or SSH) for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      scale_down_identity_command:
        description: Command that prints the private key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      scale_down_given_up:
        description:
          - Streams that were deleted intentionally or whose loss you accept, each as C(ACCOUNT > STREAM).
          - >-
            The run fails if any other stream in the latest backups or saved cluster state is missing, recreated, or at
            a lower last sequence.
        type: list
        elements: str
        default: []
      scale_down_reports:
        description: Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
