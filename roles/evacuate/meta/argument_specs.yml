---
argument_specs:
  main:
    short_description: Evacuate a running server before maintenance
    description:
      - >-
        Moves all replicas off a running server so that you can stop it. First checks that the other servers have enough
        free space and keep quorum without it. Then transfers leadership and moves the replicas.
      - The report states whether the server is safe to stop. For several servers, it checks that they can be stopped together.
      - Without O(evacuate_confirm), the role only shows the plan.
    options:
      evacuate_server:
        description: Server to evacuate. To evacuate several servers together, use a list or comma-separated names.
        type: raw
        required: true
      evacuate_confirm:
        description: To confirm, repeat the server names. Otherwise the run only shows the plan.
        type: raw
        default: ""
      evacuate_system:
        description: Module connection options with system account credentials.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
      evacuate_accounts:
        description:
          - >-
            JetStream accounts, each with C(name) and connection options. Required when evacuating several servers, when
            there is no spare server, and before nats-server 2.15.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      evacuate_wait_timeout:
        description: Seconds to wait for the evacuation to finish.
        type: raw
        default: 600.0
      evacuate_repository:
        description:
          - >-
            Backup repository (directory or object store URL), with one subdirectory per account. The run ends by
            comparing the streams with these backups.
        type: path
        default: "{{ jetstream_repository | default('/var/backups/nats') }}"
      evacuate_store:
        description: >-
          Object store connection settings for O(evacuate_repository). See C(store) in
          M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(evacuate_repository) }}"
      evacuate_identity_file:
        description: Private key file (age or SSH) for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      evacuate_identity_command:
        description: Command that prints the private key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      evacuate_given_up:
        description:
          - Streams that were deleted intentionally or whose loss you accept, each as C(ACCOUNT > STREAM).
          - >-
            The run fails if any other stream in the latest backups or saved cluster state is missing, recreated, or at
            a lower last sequence.
        type: list
        elements: str
        default: []
      evacuate_reports:
        description: Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
