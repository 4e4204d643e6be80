---
drill_path: ""
drill_repository: "{{ drill_path or jetstream_repository | default('/var/backups/nats') }}"
drill_streams: ["*"]
drill_exclude: []
drill_set: ""
drill_before: ""
drill_sample: ""
drill_moments: 1
drill_server_binary: "{{ jetstream_server_binary | default('nats-server') }}"
drill_server_limits: {}
drill_temp_path: ""
drill_verify: quick
drill_rto: 0
drill_rpo: 0
drill_page: ""
drill_store: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(drill_repository) }}"
drill_identity_file: "{{ jetstream_identity_file | default('') }}"
drill_identity_command: "{{ jetstream_identity_command | default('') }}"
drill_as_of: ""
drill_fetch_path: "{{ jetstream_fetch_path | default('/var/lib/natsops/fetched') }}"
drill_reports: "{{ jetstream_reports | default(drill_path ~ '/.reports' if drill_path and '://' not in drill_path else '/var/log/natsops') }}"
