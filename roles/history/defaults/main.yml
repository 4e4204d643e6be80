---
history_system: "{{ jetstream_system | default({}) }}"
history_accounts: "{{ jetstream_accounts | default([]) }}"
history_path: ""
history_repository: "{{ history_path or jetstream_repository | default('/var/backups/nats') }}"
history_account: ""
history_streams: ["*"]
history_exclude: []
history_store: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(history_repository) }}"
history_identity_file: "{{ jetstream_identity_file | default('') }}"
history_identity_command: "{{ jetstream_identity_command | default('') }}"
history_as_of: ""
history_reports: "{{ jetstream_reports | default(history_path ~ '/.reports' if history_path and '://' not in history_path else '/var/log/natsops') }}"
