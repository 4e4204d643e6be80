---
assess_system: "{{ jetstream_system | default({}) }}"
assess_accounts: "{{ jetstream_accounts | default([]) }}"
assess_path: ""
assess_repository: "{{ assess_path or jetstream_repository | default('/var/backups/nats') }}"
assess_simulate_loss: []
assess_given_up: []
assess_ignore_accounts: "{{ jetstream_ignore_accounts | default([]) }}"
assess_max_age: 93600.0
assess_max_unverified: 691200.0
assess_fail_on: none
assess_sample_interval: 12.0
assess_site: "{{ jetstream_site | default({}) }}"
assess_origin: "{{ jetstream_origin | default({}) }}"
assess_store: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(assess_repository) }}"
assess_identity_file: "{{ jetstream_identity_file | default('') }}"
assess_identity_command: "{{ jetstream_identity_command | default('') }}"
assess_reports: "{{ jetstream_reports | default(assess_path ~ '/.reports' if assess_path and '://' not in assess_path else '/var/log/natsops') }}"
