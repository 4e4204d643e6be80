---
argument_specs:
  main:
    short_description: Restore what only a dead server held, from its disk
    description:
      - Use this role if a server cannot start again, but you can read its disk. A private server on a copy of the
        disk backs up the streams with one replica. Then the role removes the dead server from the cluster, and
        restores these streams.
      - NEVER START THE DEAD SERVER AGAIN IN ITS CLUSTER. After its removal, it empties its disk within two seconds of
        its start.
      - Without O(salvage_confirm_dead) it only shows the plan.
    options:
      salvage_server:
        description: Name of the dead server.
        type: str
        required: true
      salvage_store:
        description:
          - Store directory of the dead server, mounted or copied to the play's host. C(store_dir) in the server's
            configuration names it. The run only reads it.
          - If there is no store, and the server is an inventory host with C(jetstream_store_dir), the run fetches it there.
        type: path
        required: true
      salvage_confirm_dead:
        description:
          - The same name again. Set it only if you are sure that the server is off. Without it, the run only shows
            the plan.
        type: str
        default: ""
      salvage_path:
        description: Directory for the backups from the disk. If it is not set, a repository in an object store takes them.
        type: path
        default: "{{ jetstream_salvage_path | default('/var/backups/nats-salvage') }}"
      salvage_server_binary:
        description: The nats-server program on the play's host, of the same release line as the dead server.
        type: str
        default: "{{ jetstream_server_binary | default('nats-server') }}"
      salvage_account_names:
        description:
          - Names for the directories of accounts in the store, if these directories have ids as names (operator
            JWTs).
        type: dict
        default: {}
      salvage_encryption_key:
        description: Key of an encrypted store.
        type: str
        default: ""
      salvage_cipher:
        description: Cipher of an encrypted store.
        type: str
        choices: [chachapoly, chacha, aes]
        default: chachapoly
      salvage_commands:
        description:
          - Commands for each server name, which run on the play's host. Each is a list of words.
          - A server that is an inventory host needs none. Its command replaces what Ansible would do there.
          - A command has no terminal, and is killed after O(salvage_wait_timeout), at the earliest after a minute.
          - C(stop) fences the server. C(fetch) brings a copy of its store to O(salvage_store), such as C([rsync, -a,
            --delete, "n2:/var/lib/nats/", /var/tmp/n2/]). It gets at least 6 hours.
        type: raw
        default: "{{ jetstream_commands | default({}) }}"
      salvage_wait_timeout:
        description: Seconds to wait until the streams are whole after the removal.
        type: raw
        default: 600.0
      salvage_placement:
        description:
          - New placement for streams whose own placement (tags, or a cluster) fits only dead servers, as a dictionary
            with C(cluster), C(tags), or both. Without it, the run leaves these streams as they are, and names them.
        type: dict
        default: {}
      salvage_system:
        description: Connection options of the modules, with credentials of the system account.
        type: raw
        default: "{{ jetstream_system | default({}) }}"
      salvage_accounts:
        description: All accounts with JetStream, each with C(name) and connection options.
        type: raw
        default: "{{ jetstream_accounts | default([]) }}"
      salvage_repository:
        description:
          - Directory or object store address of the backups, with one directory for each account. At the end the run compares the streams
            with them.
        type: path
        default: "{{ jetstream_repository | default('/var/backups/nats') }}"
      salvage_repository_store:
        description: How to reach the object store of O(salvage_repository), as C(store) of M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(salvage_repository) }}"
      salvage_identity_file:
        description: File with a secret key of age or SSH, for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      salvage_identity_command:
        description: A command that prints this key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      salvage_given_up:
        description:
          - Streams that were deleted on purpose, or whose loss you accept, each as C(ACCOUNT > STREAM).
          - The newest backups or the last picture may contain other streams. The run fails if one of these is
            missing, was recreated, or ends at a lower sequence.
        type: list
        elements: str
        default: []
      salvage_reports:
        description: Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
