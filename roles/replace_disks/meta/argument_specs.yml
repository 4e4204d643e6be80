---
argument_specs:
  main:
    short_description: Give servers new disks, one after the other
    version_added: 1.1.0
    description:
      - For each server, the role moves away what only this server has, stops it, and proves that the others have
        everything. Then it deletes the disk, starts the server under its old name, and waits until every copy has
        caught up. Only then it goes on to the next server.
      - It works through C(jetstream_kubernetes), or through the commands C(stop), C(wipe) and C(start).
      - Without O(replace_disks_confirm) it only shows the plan.
    options:
      replace_disks_servers:
        description: Names of the servers. Empty means all members, or all pods of the StatefulSet.
        type: list
        elements: str
        default: []
      replace_disks_confirm:
        description: The names of all these servers again. Without them, the run only shows the plan.
        type: list
        elements: str
        default: []
      replace_disks_commands:
        description:
          - Commands for each server name, which run on the play's host. Each is a list of words.
          - A server that is an inventory host needs none. Its command replaces what Ansible would do there.
          - A command has no terminal, and is killed after O(replace_disks_wait_timeout), at the earliest after a minute.
          - C(stop) returns when the server is off, and keeps it off. C(wipe) gives it an empty disk. C(start) starts it.
        type: raw
        default: "{{ jetstream_commands | default({}) }}"
      replace_disks_wait_timeout:
        description: Seconds to wait for each move, and for each server to catch up.
        type: raw
        default: 600.0
      replace_disks_system:
        description: Connection options of the modules, with credentials of the system account.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
      replace_disks_accounts:
        description: All accounts with JetStream, each with C(name) and connection options.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      replace_disks_repository:
        description: Directory or object store address of the backups. At the end the run compares the streams with them.
        type: path
        default: "{{ jetstream_repository | default('/var/backups/nats') }}"
      replace_disks_store:
        description: How to reach the object store of O(replace_disks_repository), as C(store) of M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(replace_disks_repository) }}"
      replace_disks_identity_file:
        description: File with a secret key of age or SSH, for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      replace_disks_identity_command:
        description: A command that prints this key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      replace_disks_given_up:
        description:
          - Streams that were deleted on purpose, or whose loss you accept, each as C(ACCOUNT > STREAM).
          - The newest backups or the last picture may contain other streams. The run fails if one of these is
            missing, was recreated, or ends at a lower sequence.
        type: list
        elements: str
        default: []
      replace_disks_reports:
        description: Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
