---
verify_accounts: "{{ jetstream_accounts | default([]) }}"
verify_path: ""
verify_repository: "{{ verify_path or jetstream_repository | default('/var/backups/nats') }}"
verify_level: full
verify_max_duration: 0.0
verify_store: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(verify_repository) }}"
verify_identity_file: "{{ jetstream_identity_file | default('') }}"
verify_identity_command: "{{ jetstream_identity_command | default('') }}"
verify_as_of: ""
verify_fetch_path: "{{ jetstream_fetch_path | default('/var/lib/natsops/fetched') }}"
verify_reports: "{{ jetstream_reports | default(verify_path ~ '/.reports' if verify_path and '://' not in verify_path else '/var/log/natsops') }}"
