---
argument_specs:
  main:
    short_description: Bring streams back to their own site
    description:
      - Saves and lists the messages that only the returned site has, and makes its old streams mirrors. When
        they have everything, it switches back without loss.
      - The variables are those of the failover or switch before it.
    options:
      site_failback_site:
        description:
          - Connection options of the site that took over, in the account of the streams.
        type: raw
        default: "{{ jetstream_site | default({}) }}"
      site_failback_origin:
        description:
          - Connection options of the site to which the streams belong, in the same account.
        type: raw
        default: "{{ jetstream_origin | default({}) }}"
      site_failback_streams:
        description:
          - Names of the streams at their origin, or globs.
        type: list
        elements: str
        default: ["*"]
      site_failback_exclude:
        description:
          - Names or globs of streams to leave out.
        type: list
        elements: str
        default: []
      site_failback_confirm:
        description:
          - Name of the site to which the streams go back. Without it the run shows its plan, which has the name.
        type: str
        default: ""
      site_failback_switch:
        description:
          - Whether to switch back. V(false) only makes the returned site the standby site, so that you can
            switch later.
        type: bool
        default: true
      site_failback_republish_to:
        description:
          - Publish the messages that only the returned site has to this subject. C({subject}) stands for the old
            subject of each. Empty means that nothing is published.
        type: str
        default: ""
      site_failback_catch_up_timeout:
        description:
          - Longest time in seconds to wait until the returned site has the new messages. Publishers continue
            meanwhile.
        type: raw
        default: 3600
      site_failback_safety_path:
        description:
          - Directory for the backups of the old streams. The run never removes them. Empty means the object store, or else the default of
            M(natsops.jetstream.jetstream_stream_restore).
        type: str
        default: "{{ jetstream_safety_path | default('') }}"
      site_failback_repository:
        description: The repository of the backups. If it is an object store, it takes the safety backups, unless O(site_failback_safety_path) is set.
        type: str
        default: "{{ jetstream_repository | default('') }}"
      site_failback_store:
        description: How to reach the object store of O(site_failback_repository), as C(store) of M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(site_failback_repository) }}"
      site_failback_identity_file:
        description: File with a secret key of age or SSH, for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      site_failback_identity_command:
        description: A command that prints this key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      site_failback_options:
        description:
          - More options of M(natsops.jetstream.jetstream_site_rejoin), such as C(copy_over_link).
        type: dict
        default: {}
      site_failback_reports:
        description:
          - Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
