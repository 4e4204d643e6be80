---
scale_down_confirm: []
scale_down_commands: "{{ jetstream_commands | default({}) }}"
scale_down_wait_timeout: 600.0
scale_down_system: "{{ jetstream_system | default({}) }}"
scale_down_accounts: "{{ jetstream_accounts | default([]) }}"
scale_down_repository: "{{ jetstream_repository | default('/var/backups/nats') }}"
scale_down_store: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(scale_down_repository) }}"
scale_down_identity_file: "{{ jetstream_identity_file | default('') }}"
scale_down_identity_command: "{{ jetstream_identity_command | default('') }}"
scale_down_given_up: []
scale_down_reports: "{{ jetstream_reports | default('/var/log/natsops') }}"
