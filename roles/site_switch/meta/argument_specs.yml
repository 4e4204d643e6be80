---
argument_specs:
  main:
    short_description: Switch over to the standby site without data loss
    description:
      - Briefly blocks publishers, promotes the standby site, and converts the old streams to mirrors. No messages are lost.
      - Both sites must be reachable. To switch back, run C(site_failback) with the same variables.
    options:
      site_switch_site:
        description:
          - Connection options for the standby site, in the account that owns the streams.
        type: raw
        default: "{{ jetstream_site | default({}) }}"
      site_switch_origin:
        description:
          - Connection options for the active site.
        type: raw
        default: "{{ jetstream_origin | default({}) }}"
      site_switch_streams:
        description:
          - Origin streams to include, as names or glob patterns.
        type: list
        elements: str
        default: ["*"]
      site_switch_exclude:
        description:
          - Streams to exclude, as names or glob patterns.
        type: list
        elements: str
        default: []
      site_switch_confirm:
        description:
          - To confirm, enter the name of the active site. Otherwise the run only shows the plan, which includes that name.
        type: str
        default: ""
      site_switch_safety_path:
        description:
          - >-
            Directory for safety backups of the old streams, which the run never deletes. If empty, the role uses the
            repository if it is an object store, or else the default of M(natsops.jetstream.jetstream_stream_restore).
        type: str
        default: "{{ jetstream_safety_path | default('') }}"
      site_switch_repository:
        description: >-
          Backup repository. If it is an object store, safety backups are stored there unless O(site_switch_safety_path)
          is set.
        type: str
        default: "{{ jetstream_repository | default('') }}"
      site_switch_store:
        description: >-
          Object store connection settings for O(site_switch_repository). See C(store) in
          M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(site_switch_repository) }}"
      site_switch_identity_file:
        description: Private key file (age or SSH) for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      site_switch_identity_command:
        description: Command that prints the private key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      site_switch_options:
        description:
          - Additional options for M(natsops.jetstream.jetstream_site_switch), such as C(catch_up_timeout) or C(copy_over_link).
        type: dict
        default: {}
      site_switch_reports:
        description:
          - Directory for runbook reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
