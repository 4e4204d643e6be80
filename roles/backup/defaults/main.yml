---
backup_accounts: "{{ jetstream_accounts | default([]) }}"
backup_system: "{{ jetstream_system | default({}) }}"
backup_ignore_accounts: "{{ jetstream_ignore_accounts | default([]) }}"
backup_path: ""
backup_repository: "{{ backup_path or jetstream_repository | default('/var/backups/nats') }}"
backup_streams: ["*"]
backup_exclude: []
backup_verify: quick
backup_parallel: 4
backup_mode: as_before
backup_consistent: false
backup_chain_max: "100"
backup_keep: {}
backup_keep_by_account: {}
backup_copies: "{{ jetstream_copies | default([]) }}"
backup_store: "{{ jetstream_store | default({}) }}"
backup_identity_file: "{{ jetstream_identity_file | default('') }}"
backup_identity_command: "{{ jetstream_identity_command | default('') }}"
backup_shard_hosts: []
backup_shard_host: "{{ inventory_hostname }}"
backup_emptied: []
backup_given_up: []
backup_critical_warnings: []
backup_accept_warnings: []
backup_lock: file
backup_lock_wait: 0.0
backup_reports: "{{ jetstream_reports | default(backup_path ~ '/.reports' if backup_path else '/var/log/natsops') }}"
