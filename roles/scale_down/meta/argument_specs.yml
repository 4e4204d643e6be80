---
argument_specs:
  main:
    short_description: Take servers out of a cluster for good
    version_added: 1.1.0
    description:
      - The role moves all streams off the servers that leave. Then it stops and removes one after the other. On
        Kubernetes it scales the StatefulSet down at the end.
      - It works through C(jetstream_kubernetes), or through the command C(stop).
      - Without O(scale_down_confirm) it only shows the plan.
    options:
      scale_down_servers:
        description: Names of the servers that leave. On Kubernetes these must be the last pods.
        type: list
        elements: str
        required: true
      scale_down_confirm:
        description: The names of all these servers again. Without them, the run only shows the plan.
        type: list
        elements: str
        default: []
      scale_down_commands:
        description:
          - Commands for each server name, which run on the play's host. Each is a list of words.
          - A server that is an inventory host needs none. Its command replaces what Ansible would do there.
          - A command has no terminal, and is killed after O(scale_down_wait_timeout), at the earliest after a minute.
          - C(stop) returns when the server is off, and keeps it off for good. C(start) is optional. It brings back a
            server that got a new stream just before its stop.
        type: raw
        default: "{{ jetstream_commands | default({}) }}"
      scale_down_wait_timeout:
        description: Seconds to wait for each move and each removal.
        type: raw
        default: 600.0
      scale_down_system:
        description: Connection options of the modules, with credentials of the system account.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
      scale_down_accounts:
        description: All accounts with JetStream, each with C(name) and connection options.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      scale_down_repository:
        description: Directory or object store address of the backups. At the end the run compares the streams with them.
        type: path
        default: "{{ jetstream_repository | default('/var/backups/nats') }}"
      scale_down_store:
        description: How to reach the object store of O(scale_down_repository), as C(store) of M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(scale_down_repository) }}"
      scale_down_identity_file:
        description: File with a secret key of age or SSH, for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      scale_down_identity_command:
        description: A command that prints this key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      scale_down_given_up:
        description:
          - Streams that were deleted on purpose, or whose loss you accept, each as C(ACCOUNT > STREAM).
          - The newest backups or the last picture may contain other streams. The run fails if one of these is
            missing, was recreated, or ends at a lower sequence.
        type: list
        elements: str
        default: []
      scale_down_reports:
        description: Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
