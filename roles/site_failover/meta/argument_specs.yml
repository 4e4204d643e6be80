---
argument_specs:
  main:
    short_description: Let the standby site take over from a lost site
    description:
      - Makes the mirrors of the standby site streams that take messages, with their consumers. Reports what is
        lost and what comes again.
      - The run first makes a plan. It never lets both sites take messages.
    options:
      site_failover_site:
        description:
          - Connection options of the standby site, in the account of the streams.
        type: raw
        default: "{{ jetstream_site | default({}) }}"
      site_failover_origin:
        description:
          - Connection options of the lost site. The run watches all its addresses, and fences its streams if it
            answers.
        type: raw
        default: "{{ jetstream_origin | default({}) }}"
      site_failover_streams:
        description:
          - Names of the streams at their origin, or globs.
        type: list
        elements: str
        default: ["*"]
      site_failover_exclude:
        description:
          - Names or globs of streams to leave out.
        type: list
        elements: str
        default: []
      site_failover_confirm:
        description:
          - Name of the lost site. It confirms that its servers are off and stay off. Without it the run shows
            its plan, which has the name.
        type: str
        default: ""
      site_failover_wait:
        description:
          - Seconds for which the lost site must be silent.
        type: raw
        default: 10.0
      site_failover_safety_path:
        description: Directory for the backups that some promotions need. Empty means the object store, or else the default of the module.
        type: str
        default: "{{ jetstream_safety_path | default('') }}"
      site_failover_repository:
        description: The repository of the backups. If it is an object store, it takes the safety backups, unless O(site_failover_safety_path) is set.
        type: str
        default: "{{ jetstream_repository | default('') }}"
      site_failover_store:
        description: How to reach the object store of O(site_failover_repository), as C(store) of M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(site_failover_repository) }}"
      site_failover_identity_file:
        description: File with a secret key of age or SSH, for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      site_failover_identity_command:
        description: A command that prints this key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      site_failover_options:
        description:
          - More options of M(natsops.jetstream.jetstream_site_failover), such as C(catch_up_timeout).
        type: dict
        default: {}
      site_failover_reports:
        description:
          - Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
