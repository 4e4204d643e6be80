---
argument_specs:
  main:
    short_description: Mirror the streams of a site on a second one
    description:
      - Creates a mirror on the standby site for each chosen stream, and makes the mirrors fit again if the
        streams have changed.
      - The run first makes a plan. It refuses what cannot work before it changes anything.
    options:
      site_setup_site:
        description:
          - Connection options of the standby site, in the account of the streams.
        type: raw
        default: "{{ jetstream_site | default({}) }}"
      site_setup_origin:
        description:
          - Connection options of the other site, in the same account. The runbooks need it to distinguish a lost
            site from an interrupted link.
        type: raw
        default: "{{ jetstream_origin | default({}) }}"
      site_setup_origin_domain:
        description:
          - JetStream domain of the other site, if leafnodes join the sites. Without it, both sites must be
            clusters of one super-cluster.
        type: str
        default: "{{ jetstream_origin_domain | default('') }}"
      site_setup_streams:
        description:
          - Names of the streams at their origin, or globs.
        type: list
        elements: str
        default: ["*"]
      site_setup_exclude:
        description:
          - Names or globs of streams to leave out.
        type: list
        elements: str
        default: []
      site_setup_seed:
        description:
          - Directory of a backup, or an address such as V(s3://bucket/prefix/APP).
          - New mirrors begin with it, and copy only newer messages over the link.
        type: str
        default: ""
      site_setup_repository:
        description: The repository of the backups. Its login also opens O(site_setup_seed).
        type: str
        default: "{{ jetstream_repository | default('') }}"
      site_setup_store:
        description: How to reach the object store of O(site_setup_repository), as C(store) of M(natsops.jetstream.jetstream_backup_fetch).
        type: raw
        default: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(site_setup_repository) }}"
      site_setup_identity_file:
        description: File with a secret key of age or SSH, for an encrypted repository.
        type: path
        default: "{{ jetstream_identity_file | default('') }}"
      site_setup_identity_command:
        description: A command that prints this key.
        type: str
        default: "{{ jetstream_identity_command | default('') }}"
      site_setup_options:
        description:
          - More options of M(natsops.jetstream.jetstream_site_mirror), such as C(replicas), C(placement) or
            C(name_format).
        type: dict
        default: {}
      site_setup_reports:
        description:
          - Directory of the reports.
        type: path
        default: "{{ jetstream_reports | default('/var/log/natsops') }}"
