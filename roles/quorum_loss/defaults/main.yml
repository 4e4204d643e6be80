---
quorum_loss_confirm_dead: []
quorum_loss_accept_stale: false
quorum_loss_commands: "{{ jetstream_commands | default({}) }}"
quorum_loss_wait_leader: 120
quorum_loss_wait_timeout: 600.0
quorum_loss_placement: {}
quorum_loss_save_path: "{{ jetstream_save_path | default('/var/backups/nats-survivors') }}"
quorum_loss_system: "{{ jetstream_system | default({}) }}"
quorum_loss_accounts: "{{ jetstream_accounts | default([]) }}"
quorum_loss_last_picture: "{{ jetstream_last_picture | default('') }}"
quorum_loss_repository: "{{ jetstream_repository | default('/var/backups/nats') }}"
quorum_loss_store: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(quorum_loss_repository) }}"
quorum_loss_identity_file: "{{ jetstream_identity_file | default('') }}"
quorum_loss_identity_command: "{{ jetstream_identity_command | default('') }}"
quorum_loss_given_up: []
quorum_loss_reports: "{{ jetstream_reports | default('/var/log/natsops') }}"
