---
evacuate_confirm: ""
evacuate_system: "{{ jetstream_system | default({}) }}"
evacuate_accounts: "{{ jetstream_accounts | default([]) }}"
evacuate_wait_timeout: 600.0
evacuate_repository: "{{ jetstream_repository | default('/var/backups/nats') }}"
evacuate_store: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(evacuate_repository) }}"
evacuate_identity_file: "{{ jetstream_identity_file | default('') }}"
evacuate_identity_command: "{{ jetstream_identity_command | default('') }}"
evacuate_given_up: []
evacuate_reports: "{{ jetstream_reports | default('/var/log/natsops') }}"
