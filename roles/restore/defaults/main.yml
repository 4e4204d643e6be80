---
restore_accounts: "{{ jetstream_accounts | default([]) }}"
restore_account: ""
restore_into: ""
restore_system: "{{ jetstream_system | default({}) }}"
restore_path: ""
restore_repository: "{{ restore_path or jetstream_repository | default('/var/backups/nats') }}"
restore_set: ""
restore_planned_sets: "{{ natsops_restore.planned_sets | default({}) if common_job | default('') == 'approved' else {} }}"
restore_before: ""
restore_streams: ["*"]
restore_exclude: []
restore_consumers: []
restore_stream_name: ""
restore_on_conflict: fail
restore_replace_confirm: []
restore_safety_backup: true
restore_safety_path: "{{ jetstream_safety_path | default('') }}"
restore_critical_warnings: []
restore_accept_warnings: []
restore_options: {}
restore_store: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(restore_repository) }}"
restore_identity_file: "{{ jetstream_identity_file | default('') }}"
restore_identity_command: "{{ jetstream_identity_command | default('') }}"
restore_as_of: ""
restore_fetch_path: "{{ jetstream_fetch_path | default('/var/lib/natsops/fetched') }}"
restore_reports: "{{ jetstream_reports | default(restore_path ~ '/.reports' if restore_path and '://' not in restore_path else '/var/log/natsops') }}"
