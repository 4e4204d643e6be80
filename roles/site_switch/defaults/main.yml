---
site_switch_site: "{{ jetstream_site | default({}) }}"
site_switch_origin: "{{ jetstream_origin | default({}) }}"
site_switch_streams: ["*"]
site_switch_exclude: []
site_switch_confirm: ""
site_switch_safety_path: "{{ jetstream_safety_path | default('') }}"
site_switch_repository: "{{ jetstream_repository | default('') }}"
site_switch_store: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(site_switch_repository) }}"
site_switch_identity_file: "{{ jetstream_identity_file | default('') }}"
site_switch_identity_command: "{{ jetstream_identity_command | default('') }}"
site_switch_options: {}
site_switch_reports: "{{ jetstream_reports | default('/var/log/natsops') }}"
