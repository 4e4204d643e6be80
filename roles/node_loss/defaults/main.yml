---
node_loss_disk: unknown
node_loss_confirm_dead: ""
node_loss_accept_no_spare: true
node_loss_commands: "{{ jetstream_commands | default({}) }}"
node_loss_service: nats-server
node_loss_wait_return: 600
node_loss_wait_timeout: 600.0
node_loss_placement: {}
node_loss_system: "{{ jetstream_system | default({}) }}"
node_loss_accounts: "{{ jetstream_accounts | default([]) }}"
node_loss_last_picture: "{{ jetstream_last_picture | default('') }}"
node_loss_repository: "{{ jetstream_repository | default('/var/backups/nats') }}"
node_loss_store: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(node_loss_repository) }}"
node_loss_identity_file: "{{ jetstream_identity_file | default('') }}"
node_loss_identity_command: "{{ jetstream_identity_command | default('') }}"
node_loss_given_up: []
node_loss_reports: "{{ jetstream_reports | default('/var/log/natsops') }}"
