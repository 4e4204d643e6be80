---
salvage_confirm_dead: ""
salvage_path: "{{ jetstream_salvage_path | default('/var/backups/nats-salvage') }}"
salvage_server_binary: "{{ jetstream_server_binary | default('nats-server') }}"
salvage_account_names: {}
salvage_encryption_key: ""
salvage_cipher: chachapoly
salvage_commands: "{{ jetstream_commands | default({}) }}"
salvage_wait_timeout: 600.0
salvage_placement: {}
salvage_system: "{{ jetstream_system | default({}) }}"
salvage_accounts: "{{ jetstream_accounts | default([]) }}"
salvage_repository: "{{ jetstream_repository | default('/var/backups/nats') }}"
salvage_repository_store: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(salvage_repository) }}"
salvage_identity_file: "{{ jetstream_identity_file | default('') }}"
salvage_identity_command: "{{ jetstream_identity_command | default('') }}"
salvage_given_up: []
salvage_reports: "{{ jetstream_reports | default('/var/log/natsops') }}"
