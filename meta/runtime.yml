---
requires_ansible: ">=2.16.0"
action_groups:
  jetstream:
    - jetstream_account_apply
    - jetstream_account_archive
    - jetstream_account_backup
    - jetstream_account_diff
    - jetstream_account_export
    - jetstream_account_hold
    - jetstream_account_recover
    - jetstream_account_restore
    - jetstream_cluster_info
    - jetstream_consumer
    - jetstream_info
    - jetstream_kv_bucket
    - jetstream_kv_restore
    - jetstream_leader_stepdown
    - jetstream_meta_rescue
    - jetstream_object_bucket
    - jetstream_peer_evacuate
    - jetstream_peer_remove
    - jetstream_site_failover
    - jetstream_site_info
    - jetstream_site_mirror
    - jetstream_site_rejoin
    - jetstream_site_switch
    - jetstream_site_sync
    - jetstream_stream
    - jetstream_stream_backup
    - jetstream_stream_restore
    - runbook_accounts
plugin_routing:
  modules:
    jetstream_account_apply: {action_plugin: natsops.jetstream.progress}
    jetstream_account_archive: {action_plugin: natsops.jetstream.progress}
    jetstream_account_backup: {action_plugin: natsops.jetstream.progress}
    jetstream_account_diff: {action_plugin: natsops.jetstream.sentence}
    jetstream_account_export: {action_plugin: natsops.jetstream.sentence}
    jetstream_account_hold: {action_plugin: natsops.jetstream.progress}
    jetstream_account_recover: {action_plugin: natsops.jetstream.progress}
    jetstream_account_restore: {action_plugin: natsops.jetstream.progress}
    jetstream_backup_copy: {action_plugin: natsops.jetstream.progress}
    jetstream_backup_drill: {action_plugin: natsops.jetstream.progress}
    jetstream_backup_fetch: {action_plugin: natsops.jetstream.progress}
    jetstream_backup_info: {action_plugin: natsops.jetstream.progress}
    jetstream_backup_merge: {action_plugin: natsops.jetstream.progress}
    jetstream_backup_messages: {action_plugin: natsops.jetstream.progress}
    jetstream_backup_metrics: {action_plugin: natsops.jetstream.sentence}
    jetstream_backup_pin: {action_plugin: natsops.jetstream.sentence}
    jetstream_backup_prune: {action_plugin: natsops.jetstream.progress}
    jetstream_backup_rekey: {action_plugin: natsops.jetstream.progress}
    jetstream_backup_report: {action_plugin: natsops.jetstream.sentence}
    jetstream_cluster_info: {action_plugin: natsops.jetstream.progress}
    jetstream_consumer: {action_plugin: natsops.jetstream.progress}
    jetstream_info: {action_plugin: natsops.jetstream.sentence}
    jetstream_kv_bucket: {action_plugin: natsops.jetstream.progress}
    jetstream_kv_restore: {action_plugin: natsops.jetstream.progress}
    jetstream_leader_stepdown: {action_plugin: natsops.jetstream.progress}
    jetstream_meta_rescue: {action_plugin: natsops.jetstream.progress}
    jetstream_notify: {action_plugin: natsops.jetstream.sentence}
    jetstream_object_bucket: {action_plugin: natsops.jetstream.progress}
    jetstream_peer_evacuate: {action_plugin: natsops.jetstream.progress}
    jetstream_peer_remove: {action_plugin: natsops.jetstream.progress}
    jetstream_salvage: {action_plugin: natsops.jetstream.progress}
    jetstream_site_failover: {action_plugin: natsops.jetstream.progress}
    jetstream_site_info: {action_plugin: natsops.jetstream.progress}
    jetstream_site_mirror: {action_plugin: natsops.jetstream.progress}
    jetstream_site_rejoin: {action_plugin: natsops.jetstream.progress}
    jetstream_site_switch: {action_plugin: natsops.jetstream.progress}
    jetstream_site_sync: {action_plugin: natsops.jetstream.progress}
    jetstream_stream: {action_plugin: natsops.jetstream.progress}
    jetstream_stream_backup: {action_plugin: natsops.jetstream.progress}
    jetstream_stream_restore: {action_plugin: natsops.jetstream.progress}
    runbook_accounts: {action_plugin: natsops.jetstream.sentence}
    runbook_server_store: {action_plugin: natsops.jetstream.sentence}
    runbook_write: {action_plugin: natsops.jetstream.sentence}
  filter:
    answer:
      redirect: natsops.jetstream.survey_text
    answers:
      redirect: natsops.jetstream.survey_list
    one_of:
      redirect: natsops.jetstream.survey_choice
    failure:
      redirect: natsops.jetstream.runbook_failure
    prepare:
      tombstone:
        removal_version: 1.0.0
        warning_text: This filter worked on private facts of the roles. Run the role and read its report instead.
    decide:
      tombstone:
        removal_version: 1.0.0
        warning_text: This filter worked on private facts of the roles. Run the role and read its report instead.
    conclude:
      tombstone:
        removal_version: 1.0.0
        warning_text: This filter worked on private facts of the roles. Run the role and read its report instead.
    summarize:
      tombstone:
        removal_version: 1.0.0
        warning_text: This filter worked on private facts of the roles. Run the role and read its report instead.
