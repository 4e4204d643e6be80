---
site_setup_site: "{{ jetstream_site | default({}) }}"
site_setup_origin: "{{ jetstream_origin | default({}) }}"
site_setup_origin_domain: "{{ jetstream_origin_domain | default('') }}"
site_setup_streams: ["*"]
site_setup_exclude: []
site_setup_seed: ""
site_setup_repository: "{{ jetstream_repository | default('') }}"
site_setup_store: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(site_setup_repository) }}"
site_setup_identity_file: "{{ jetstream_identity_file | default('') }}"
site_setup_identity_command: "{{ jetstream_identity_command | default('') }}"
site_setup_options: {}
site_setup_reports: "{{ jetstream_reports | default('/var/log/natsops') }}"
