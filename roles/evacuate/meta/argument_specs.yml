---
argument_specs:
  main:
    short_description: Empty a live server before its maintenance
    description:
      - Moves everything off a live server, so that you can stop it. First it checks that the other servers have room,
        and a quorum without this one. Then the server's leaders step down, and everything moves.
      - At the end the report says whether you can safely stop the server. Several servers are proven together.
      - Without O(evacuate_confirm) it only shows the plan.
    options:
      evacuate_server:
        description: Name of the server to empty. Several names, with commas or as a list, are emptied together.
        type: raw
        required: true
      evacuate_confirm:
        description: The same names again. Without them, the run only shows the plan.
        type: raw
        default: ""
      evacuate_system:
        description: Connection options of the modules, with credentials of the system account.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
      evacuate_accounts:
        description:
          - Accounts with JetStream, each with C(name) and connection options. The run needs them for several servers,
            without a spare server, and before nats-server 2.15.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      evacuate_wait_timeout:
        description: Seconds to wait until the server is empty.
        type: raw
        default: 600.0
      evacuate_repository:
        description:
          - Directory or object store address of the backups, with one directory for each account. At the end the run compares the streams
            with them.
        type: path
        default: "{{ jetstream_repository | default('/var/backups/nats') }}"
      evacuate_store:
        description: How to reach the object store of O(evacuate_repository), as C(store) of M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(evacuate_repository) }}"
      evacuate_identity_file:
        description: File with a secret key of age or SSH, for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      evacuate_identity_command:
        description: A command that prints this key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      evacuate_given_up:
        description:
          - Streams that were deleted on purpose, or whose loss you accept, each as C(ACCOUNT > STREAM).
          - The newest backups or the last picture may contain other streams. The run fails if one of these is
            missing, was recreated, or ends at a lower sequence.
        type: list
        elements: str
        default: []
      evacuate_reports:
        description: Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
