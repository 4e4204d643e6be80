---
argument_specs:
  main:
    short_description: Fail back to the primary site
    description:
      - >-
        Saves and lists the messages that exist only on the recovered primary site, and converts its old streams to
        mirrors. Once the mirrors have caught up, switches back without data loss.
      - Use the same variables as for the preceding failover or switchover.
    options:
      site_failback_site:
        description:
          - Connection options for the secondary site, which is currently active, in the account that owns the streams.
        type: raw
        default: "{{ jetstream_site | default({}) }}"
      site_failback_origin:
        description:
          - Connection options for the primary site, in the same account.
        type: raw
        default: "{{ jetstream_origin | default({}) }}"
      site_failback_streams:
        description:
          - Origin streams to include, as names or glob patterns.
        type: list
        elements: str
        default: ["*"]
      site_failback_exclude:
        description:
          - Streams to exclude, as names or glob patterns.
        type: list
        elements: str
        default: []
      site_failback_confirm:
        description:
          - >-
            To confirm, enter the name of the site to fail back to. Otherwise the run only shows the plan, which
            includes that name.
        type: str
        default: ""
      site_failback_switch:
        description:
          - Whether to switch back. V(false) only makes the recovered site the standby site, so that you can switch over later.
        type: bool
        default: true
      site_failback_republish_to:
        description:
          - >-
            Subject for republishing messages that exist only on the recovered site. C({subject}) expands to each
            message's original subject. If empty, nothing is republished.
        type: str
        default: ""
      site_failback_catch_up_timeout:
        description:
          - Seconds to wait for the recovered site to catch up. Publishers are not blocked during this time.
        type: raw
        default: 3600
      site_failback_safety_path:
        description:
          - >-
            Directory for safety backups of the old streams, which the run never deletes. If empty, the role uses the
            repository if it is an object store, or else the default of M(natsops.jetstream.jetstream_stream_restore).
        type: str
        default: "{{ jetstream_safety_path | default('') }}"
      site_failback_repository:
        description: >-
          Backup repository. If it is an object store, safety backups are stored there unless
          O(site_failback_safety_path) is set.
        type: str
        default: "{{ jetstream_repository | default('') }}"
      site_failback_store:
        description: >-
          Object store connection settings for O(site_failback_repository). See C(store) in
          M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(site_failback_repository) }}"
      site_failback_identity_file:
        description: Private key file (age or SSH) for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      site_failback_identity_command:
        description: Command that prints the private key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      site_failback_options:
        description:
          - Additional options for M(natsops.jetstream.jetstream_site_rejoin), such as C(copy_over_link).
        type: dict
        default: {}
      site_failback_reports:
        description:
          - Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
