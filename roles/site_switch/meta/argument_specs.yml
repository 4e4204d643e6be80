---
argument_specs:
  main:
    short_description: Switch streams to the standby site without loss
    description:
      - Holds publishers for a moment, lets the standby site take over, and makes the old streams its mirrors. No
        message is lost.
      - Both sites must answer. To switch back, use the runbook C(site_failback) with the same variables.
    options:
      site_switch_site:
        description:
          - Connection options of the standby site, in the account of the streams.
        type: raw
        default: "{{ jetstream_site | default({}) }}"
      site_switch_origin:
        description:
          - Connection options of the site that has the streams now.
        type: raw
        default: "{{ jetstream_origin | default({}) }}"
      site_switch_streams:
        description:
          - Names of the streams at their origin, or globs.
        type: list
        elements: str
        default: ["*"]
      site_switch_exclude:
        description:
          - Names or globs of streams to leave out.
        type: list
        elements: str
        default: []
      site_switch_confirm:
        description:
          - Name of the site that has the streams now. Without it the run shows its plan, which has the name.
        type: str
        default: ""
      site_switch_safety_path:
        description:
          - Directory for the backups of the old streams. The run never removes them. Empty means the object store, or else the default of
            M(natsops.jetstream.jetstream_stream_restore).
        type: str
        default: "{{ jetstream_safety_path | default('') }}"
      site_switch_repository:
        description: The repository of the backups. If it is an object store, it takes the safety backups, unless O(site_switch_safety_path) is set.
        type: str
        default: "{{ jetstream_repository | default('') }}"
      site_switch_store:
        description: How to reach the object store of O(site_switch_repository), as C(store) of M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(site_switch_repository) }}"
      site_switch_identity_file:
        description: File with a secret key of age or SSH, for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      site_switch_identity_command:
        description: A command that prints this key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      site_switch_options:
        description:
          - More options of M(natsops.jetstream.jetstream_site_switch), such as C(catch_up_timeout) or
            C(copy_over_link).
        type: dict
        default: {}
      site_switch_reports:
        description:
          - Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
