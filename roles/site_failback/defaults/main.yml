---
site_failback_site: "{{ jetstream_site | default({}) }}"
site_failback_origin: "{{ jetstream_origin | default({}) }}"
site_failback_streams: ["*"]
site_failback_exclude: []
site_failback_confirm: ""
site_failback_switch: true
site_failback_republish_to: ""
site_failback_catch_up_timeout: 3600
site_failback_safety_path: "{{ jetstream_safety_path | default('') }}"
site_failback_repository: "{{ jetstream_repository | default('') }}"
site_failback_store: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(site_failback_repository) }}"
site_failback_identity_file: "{{ jetstream_identity_file | default('') }}"
site_failback_identity_command: "{{ jetstream_identity_command | default('') }}"
site_failback_options: {}
site_failback_reports: "{{ jetstream_reports | default('/var/log/natsops') }}"
