---
site_failover_site: "{{ jetstream_site | default({}) }}"
site_failover_origin: "{{ jetstream_origin | default({}) }}"
site_failover_streams: ["*"]
site_failover_exclude: []
site_failover_confirm: ""
site_failover_wait: 10.0
site_failover_safety_path: "{{ jetstream_safety_path | default('') }}"
site_failover_repository: "{{ jetstream_repository | default('') }}"
site_failover_store: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(site_failover_repository) }}"
site_failover_identity_file: "{{ jetstream_identity_file | default('') }}"
site_failover_identity_command: "{{ jetstream_identity_command | default('') }}"
site_failover_options: {}
site_failover_reports: "{{ jetstream_reports | default('/var/log/natsops') }}"
