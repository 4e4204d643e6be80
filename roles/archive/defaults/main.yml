---
archive_accounts: "{{ jetstream_accounts | default([]) }}"
archive_account: ""
archive_path: ""
archive_repository: "{{ archive_path or jetstream_repository | default('/var/backups/nats') }}"
archive_copies: "{{ jetstream_copies | default([]) }}"
archive_store: "{{ jetstream_store | default({}) }}"
archive_identity_file: "{{ jetstream_identity_file | default('') }}"
archive_identity_command: "{{ jetstream_identity_command | default('') }}"
archive_streams: ["*"]
archive_exclude: []
archive_interval: 10.0
archive_duration: 3540.0
archive_chain_max: "0"
archive_metrics: "{{ (jetstream_metrics | default({})).dest | default('') }}"
archive_lock: file
archive_lock_wait: 60.0
archive_reports: "{{ jetstream_reports | default(archive_path ~ '/.reports' if archive_path else '/var/log/natsops') }}"
