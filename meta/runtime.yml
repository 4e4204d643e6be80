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
