---
cluster_loss_system: "{{ jetstream_system | default({}) }}"
cluster_loss_accounts: "{{ jetstream_accounts | default([]) }}"
cluster_loss_ignore_accounts: "{{ jetstream_ignore_accounts | default([]) }}"
cluster_loss_repository: "{{ jetstream_repository | default('/var/backups/nats') }}"
cluster_loss_confirm: ""
cluster_loss_push_accounts: []
cluster_loss_set: ""
cluster_loss_planned_sets: "{{ natsops_cluster_loss.planned_sets | default({}) if common_job | default('') == 'approved' else {} }}"
cluster_loss_before: ""
cluster_loss_streams: ["*"]
cluster_loss_exclude: []
cluster_loss_on_conflict: fail
cluster_loss_safety_path: "{{ jetstream_safety_path | default('') }}"
cluster_loss_options: {}
cluster_loss_given_up: []
cluster_loss_store: "{{ jetstream_store | default({}) or jetstream_copies | default([]) | natsops.jetstream.runbook_store(cluster_loss_repository) }}"
cluster_loss_identity_file: "{{ jetstream_identity_file | default('') }}"
cluster_loss_identity_command: "{{ jetstream_identity_command | default('') }}"
cluster_loss_as_of: ""
cluster_loss_fetch_path: "{{ jetstream_fetch_path | default('/var/lib/natsops/fetched') }}"
cluster_loss_reports: "{{ jetstream_reports | default('/var/log/natsops') }}"
