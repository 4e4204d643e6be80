---
replace_disks_servers: []
replace_disks_confirm: []
replace_disks_keep_store: true
replace_disks_commands: "{{ jetstream_commands | default({}) }}"
replace_disks_wait_timeout: 600.0
replace_disks_system: "{{ jetstream_system | default({}) }}"
replace_disks_accounts: "{{ jetstream_accounts | default([]) }}"
replace_disks_repository: "{{ jetstream_repository | default('/var/backups/nats') }}"
replace_disks_store: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(replace_disks_repository) }}"
replace_disks_identity_file: "{{ jetstream_identity_file | default('') }}"
replace_disks_identity_command: "{{ jetstream_identity_command | default('') }}"
replace_disks_given_up: []
replace_disks_reports: "{{ jetstream_reports | default('/var/log/natsops') }}"
