---
state_accounts: "{{ jetstream_accounts | default([]) }}"
state_account: ""
state_system: "{{ jetstream_system | default({}) }}"
state_declared: "{{ jetstream_declared | default('/etc/natsops') }}"
state_against: live
state_repository: "{{ jetstream_repository | default('/var/backups/nats') }}"
state_store: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(state_repository) }}"
state_identity_file: "{{ jetstream_identity_file | default('') }}"
state_identity_command: "{{ jetstream_identity_command | default('') }}"
state_streams: ["*"]
state_exclude: []
state_fail_on: []
state_confirm: []
state_prune: false
state_allow_data_loss: false
state_recreate: never
state_backup_path: ""
state_wait_timeout: 600
state_reports: "{{ jetstream_reports | default('/var/log/natsops') }}"
