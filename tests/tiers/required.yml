---
# Tests whose tier does not depend on measurements. A rule names a file, a function or one case below tests/, and the
# most specific one counts. A test marked `slow` needs its exact name. Files start in this order.

quick:
  # Playbooks, and modules that act on a damaged cluster. They wait longest, so they start first.
  - integration/runbooks/test_role_node_loss.py::test_a_lost_disk_under_load
  - integration/cluster/test_jetstream_meta_rescue.py
  - integration/modules/test_check_mode_refusals.py
  - integration/modules/test_check_mode_refusals.py::test_cluster_that_lost_a_server
  - integration/cluster/test_jetstream_peer_remove.py::test_a_removal_without_quorum_is_refused_and_the_dead_return_unharmed
  - integration/runbooks/test_playbooks.py::test_one_path_is_enough
  # Data stored by earlier releases.
  - integration/releases/test_stored.py::test_sets[v2-0.1.0]
  - integration/releases/test_stored.py::test_sets[v2-1.0.0]
  - integration/releases/test_stored.py::test_sets[v2-1.1.0]
  - integration/releases/test_stored.py::test_places[encrypted-1.0.0]
  - integration/releases/test_stored.py::test_places[plain-1.1.0]
  - integration/releases/test_stored.py::test_packs_journals_and_records[encrypted-1.2.0]
  - integration/releases/test_stored.py::test_merge_logs_and_safety_backups_in_a_store[encrypted-1.2.0]
  - integration/releases/test_stored.py::test_chains_with_deltas_links_and_salts[store-1.3.0]
  - integration/releases/test_stored.py::test_commit_markers
  - integration/releases/test_stored.py::test_backups_without_sets
  - integration/releases/test_stored.py::test_safety_backups
  - integration/releases/test_stored.py::test_exported_state
  - integration/releases/test_stored.py::test_consistent_sets
  - integration/releases/test_stored.py::test_merge_notes
  - integration/releases/test_stored.py::test_accepted_losses
  - integration/restore/test_early_releases.py::test_kept_snapshots_with_an_early_index
  - integration/releases/test_declarations.py
  # Deletions under an application that updates its stream, fenced backups, and copied records.
  - integration/restore/test_deletion.py::test_an_update_before_every_request_loses_nothing
  - integration/site/test_fenced_backups.py::test_both_warn_after_a_killed_merge
  - integration/backup/test_copied_records.py::test_a_repeated_merge_from_a_copy_returns_no_finished_job
  - integration/backup/test_copied_records.py::test_a_protected_set_stays_until_the_recovery_is_copied
  # Retention after a partial restore.
  - integration/backup/test_partial_recovery.py::test_a_partial_restore_releases_no_set[recreate-new_host-backup-part-plain]
  - integration/backup/test_partial_recovery.py::test_a_partial_restore_releases_no_set[create-diskless_host-backup-part-retention]
  # The timeline and exports.
  - integration/reading/test_timeline.py::test_scheduled_backups_show_each_event_with_the_last_point_before_it[directory-incremental]
  - integration/reading/test_jetstream_backup_messages.py::test_payloads_are_returned_on_request_and_within_limits
  - integration/reading/test_jetstream_backup_messages.py::test_bad_input_is_named
  # Both kinds of repository.
  - integration/backup/test_repository_contract.py::test_a_backup_is_unchanged_incremental_or_full[directory]
  - integration/backup/test_repository_contract.py::test_a_backup_is_unchanged_incremental_or_full[encrypted]
  - integration/backup/test_repository_contract.py::test_backups_go_on_after_a_queue_was_restored_and_drained[encrypted-0]
  - integration/backup/test_without_disk.py::test_an_overwritten_object_of_a_journal_is_noticed_without_a_key[pack]
  # Merges among applications and scheduled backups.
  - integration/restore/test_from_store.py::test_the_next_job_finishes_a_killed_merge[deleted]
  - integration/restore/test_from_store.py::test_a_restored_and_drained_queue_releases_its_set
  - integration/restore/test_merge_applications.py::test_the_application_declares_its_streams_and_buckets_again[V2]
  - integration/restore/test_merge_applications.py::test_skipped_work_is_named_and_can_be_redelivered_later[V2-60]
  - integration/restore/test_merge_applications.py::test_losses_are_named_if_backups_went_on_after_the_purge[V2-1]
  - integration/restore/test_merge_incidents.py::test_two_losses_before_a_repair[oldest first-limits-V2]
  - integration/restore/test_merge_incidents.py::test_a_scheduled_backup_follows_a_killed_merge[reserved-merge-V2]
  - integration/restore/test_merge_after_rollbacks.py::test_the_merge_of_an_older_backup_hides_no_later_loss[longer first-keys-V2]
  # V2 that is sent as V1.
  - integration/restore/test_shortcut.py::test_both_ways_give_the_same_stream[with_consumers]
  - integration/restore/test_shortcut.py::test_no_plain_text_reaches_an_encrypted_store[aes]
  # Sourcing streams.
  - integration/restore/test_sourcing_streams.py::test_a_lost_account_twice[single-limits]
  - integration/restore/test_sourcing_streams.py::test_only_the_origin_of_a_single_server[merge]
  - integration/restore/test_sourcing_streams.py::test_an_ordinary_restore_has_no_warning[single]
  # Full quotas.
  - integration/restore/test_full_quotas.py::test_drawn_cases_on_the_default_server
  # A bucket under another name.
  - integration/restore/test_renamed_buckets.py::test_clients_use_the_new_bucket_beside_the_old_one
  # Logins and pasted durations.
  - integration/connection/test_auth_callout.py::test_credentials_with_a_token_or_a_password
  - integration/state/test_pasted_json.py::test_single_numbers
  # Kill and rollback.
  - integration/restore/test_safety_backup.py::test_module_killed[V2-fenced]
  - integration/restore/test_safety_backup.py::test_module_killed[V2-sending]
  - integration/restore/test_safety_backup.py::test_put_back_when_the_restore_fails[newest]
  - integration/restore/test_safety_backup.py::test_publishers_go_on[newest]
  - integration/restore/test_safety_backup.py::test_empty_stream_fills_just_then
  - integration/restore/test_faults_restore.py::test_module_killed_in_the_middle[V2]
  - integration/restore/test_faults_restore.py::test_stream_made_by_somebody_else_meanwhile
  - integration/backup/test_faults_backup.py::test_module_killed_in_the_middle[V2]
  - integration/backup/test_jetstream_backup_copy.py::test_killed_copies_and_a_killed_store[Directory]
  # The modules that test_check_mode_refusals.py does not cover.
  - integration/site/test_check_mode_sites.py
  - integration/site/test_jetstream_site_switch.py::test_a_switch_there_and_back
  - integration/site/test_jetstream_site_switch.py::test_a_wrong_site_is_refused
  - integration/site/test_jetstream_site_failover.py::test_a_living_origin_behind_a_cut_link_is_fenced
  - integration/site/test_jetstream_site_failover.py::test_wrong_addresses_do_not_hide_a_living_site
  - integration/site/test_jetstream_site_rejoin.py
  - integration/site/test_jetstream_site_sync.py::test_positions_are_carried
  - integration/site/test_jetstream_site_sync.py::test_a_foreign_entry_of_the_bucket_is_named
  - integration/site/test_jetstream_site_mirror.py::test_a_mirror_that_would_empty_its_origin_is_refused
  - integration/site/test_jetstream_site_info.py::test_a_silent_site
  - integration/events/test_jetstream_notify.py::test_a_finding_reaches_a_chat_and_a_mailbox
  - integration/cluster/test_jetstream_peer_evacuate.py::test_a_server_that_holds_nothing
  # Regression tests for data loss.
  - integration/connection/test_account_limits.py::test_a_site_without_a_free_connection_is_alive
  - integration/state/test_nothing_is_lost.py
  - integration/cluster/test_jetstream_account_recover.py
  - integration/backup/test_jetstream_account_backup.py::test_prune_never_removes_the_backups_of_a_lost_account
  - integration/restore/test_faults_keys.py::test_no_update_of_a_running_application_is_lost
  - integration/chaos/test_sample.py::test_a_restore_that_fails_deletes_no_acknowledged_message[1]
  - integration/backup/test_other_users.py::test_an_unreadable_newest_backup_is_refused[restore-set]
  - integration/backup/test_other_users.py::test_an_unreadable_newest_backup_is_refused[prune-set]
  - integration/backup/test_other_users.py::test_an_unreadable_newest_backup_is_refused[recover-repository]
  - integration/backup/test_jetstream_backup_fetch.py::test_a_damaged_local_copy_is_repaired[byte]
  - integration/restore/test_deferred_digest.py::test_a_wrong_sha256_ends_the_transfer[jetstream_stream_restore]
  - integration/restore/test_deferred_digest.py::test_a_live_stream_is_not_touched[replace-purge]
  - integration/restore/test_deferred_digest.py::test_a_live_stream_is_not_touched[merge-purge]

ci:
  - integration/modules/test_batches.py
  - integration/backup/test_returned_messages.py::test_a_merge_between_two_purges[unlogged]
  - integration/tail/test_tracked_deletions.py::test_a_busy_bucket[single-3]
  # Fences, concurrent runs, and what a restore must not drop, destroy or repeat.
  - integration/site/test_redeclared_streams.py
  - integration/restore/test_concurrent_runs.py
  - integration/restore/test_unrecorded_rollback.py
  - integration/restore/test_redeclared_sourcing_stream.py::test_an_update_during_a_merge_is_named[merged too]
  - integration/restore/test_whole_streams.py::test_a_replicated_queue_keeps_such_a_job
  - integration/restore/test_missing_messages.py::test_evicted_messages_of_a_v1_snapshot_do_not_return
  - integration/restore/test_small_messages.py::test_a_damaged_v1_record_does_not_take_its_neighbours_along[2.12.15]
  - integration/restore/test_jetstream_account_restore.py::test_a_cluster_subscribes_once_to_the_subjects_of_each_stream
  - integration/restore/test_just_restored.py::test_a_consumer_that_the_cluster_takes_for_an_orphan_keeps_its_position[new-2-4]
  - integration/twin/test_sample.py::test_the_old_site_gets_a_complete_safety_backup[switchover-in-memory]
  - integration/tail/test_tracked_deletions.py::test_an_audit_finds_what_the_counts_hide[single-backups]
  - integration/cluster/test_changed_since_backup.py::test_every_kind_of_change_is_kept[recreates]
  - integration/archive/test_recovery_window.py::test_a_nightly_prune_keeps_the_continuous_history_of_the_window[store]
  - integration/archive/test_recovery_window.py::test_new_chains_and_nightly_backups_leave_no_gap[directory]
  - integration/archive/test_recovery_window.py::test_the_report_and_the_metrics_show_the_window_and_its_gaps[store]
  - integration/backup/test_salted_digests.py::test_four_digits_cannot_be_guessed[continuous]
  - integration/backup/test_store_contract.py::test_a_backup_whose_commit_succeeds_with_an_error
  - integration/backup/test_store_contract.py::test_a_rejected_condition_is_sent_once
  - integration/backup/test_store_contract.py::test_a_nats_object_keeps_its_content_after_a_lost_response
  - integration/archive/test_renewed_credentials.py::test_no_request_fails_after_a_renewal[keys-True]
  - integration/releases/test_store_logins.py::test_a_restore_takes_the_key_that_can_read[environment]
  - integration/runbooks/test_planned_sets.py::test_a_backup_between_plan_and_confirmation[restore-]
  - integration/archive/test_into_stores.py::test_beside_a_merge_and_a_restore
  - integration/archive/test_lost_commits.py::test_a_lost_set_is_reported_and_keeps_its_data[1]
  - integration/archive/test_one_damaged_object.py::test_a_journal_survives_the_loss_of_its_head[0]
  - integration/archive/test_open_readers.py::test_a_restored_stream_with_the_same_sequences
  - integration/archive/test_open_readers.py::test_an_interval_costs_one_request[2.15.4]
  # A user who is not root, the newest ansible-core, and runs that must not succeed.
  - integration/runbooks/test_as_a_user.py::test_backups_with_relative_paths_outlive_an_upgrade
  - integration/versions/test_secrets_on_cores.py::test_modules[2.22-installed]
  - integration/runbooks/test_fail_closed.py::test_a_broken_module_call_fails_the_run[verify]
  - integration/runbooks/test_alerts.py::test_a_rejected_argument_without_a_place_for_the_report
  - integration/runbooks/test_only_confirmed.py::test_only_the_planned_stream_is_overwritten[replace]
  - integration/cluster/test_jetstream_peer_remove.py::test_only_the_named_losses_are_accepted
  # From a purge to its undo, and exports against the nats CLI.
  - integration/runbooks/test_role_history.py::test_history_leads_from_a_purge_to_its_undo
  - integration/reading/test_jetstream_backup_messages.py::test_each_filter_agrees_with_nats_backup_edit
  - integration/reading/test_timeline.py::test_a_purge_stands_out_from_them[2.15.4]
  - integration/reading/test_jetstream_backup_messages.py::test_a_line_is_the_response_of_the_server[2.15.4]
  # Beside the nats CLI, under production conditions.
  - integration/conditions/test_jobs.py::test_drawn_cases[18]
  - integration/conditions/test_jobs.py::test_drawn_cases[20]
  - integration/conditions/test_traffic.py::test_a_new_consumer_that_the_snapshot_omits_keeps_its_messages
  - integration/conditions/test_traffic.py::test_a_salvage_does_not_capture_its_own_advisories
  # Company hosts, and filters against Go.
  - integration/backup/test_shares.py::test_the_life_of_a_repository[EOPNOTSUPP]
  - integration/backup/test_shares.py::test_a_prune_waits_for_the_first_interval_of_a_continuous_backup
  - integration/backup/test_fips.py::test_an_aged_bucket_is_backed_up_verified_and_restored[2.15.4-directory]
  - integration/backup/test_jetstream_backup_merge.py::test_a_backup_of_the_cli[2.12.15-V1-V2]
  - integration/reading/test_filtered_restores.py::test_without_the_library_only_unicode_classes_are_refused
  - integration/reading/test_payload_patterns.py::test_random_patterns
  - integration/connection/test_post_quantum.py
  - integration/connection/test_reported_reservations.py::test_in_memory
  # Clusters and sites.
  - integration/findings/test_stalled_sourcing.py
  - integration/cluster/test_stale_survivor.py
  - integration/cluster/test_faults_cluster.py::test_servers_change_in_a_restore
  - integration/site/test_fence.py
  - integration/site/test_declarations_after_moves.py::test_settings_that_a_mirror_lacks_and_notes_of_earlier_releases
  - integration/site/test_queue_readers.py::test_consumers_that_replay_at_the_original_pace_are_named
  - integration/site/test_declarations_after_moves.py::test_consumers_keep_their_deliver_policies_and_positions[2.15.4-1]
  # Regression tests for data loss.
  - integration/connection/test_account_limits.py::test_a_site_without_a_free_connection_is_alive
  - integration/chaos/test_sample.py::test_each_module_that_changes_something_has_a_scene
  - integration/chaos/test_sample.py::test_faults_that_were_found
  - integration/chaos/test_sample.py::test_every_replica_has_the_messages_when_a_restore_ends
  - integration/findings/test_unloadable.py::test_an_empty_meta_file_loses_nothing
  - integration/findings/test_one_verdict.py::test_a_loss_is_reported_until_it_is_undone[KV_b-lose_store-hot_key-stream_recreated-True-full]
  - integration/findings/test_one_verdict.py::test_a_loss_is_reported_until_it_is_undone[S-purge-stream_purged-False-full]
  - integration/findings/test_one_verdict.py::test_a_loss_is_reported_until_it_is_undone[JOBS-delete-night-part-stream_incomplete-True-full]
  - integration/findings/test_one_verdict.py::test_messages_that_a_rollback_returns_make_up_for_no_lost_ones[JOBS-loss_unproven]
  - integration/backup/test_last_good_copy.py
  - integration/backup/test_busy_buckets.py::test_overwritten_keys_are_in_the_backup[2.15.4]
  - integration/backup/test_busy_buckets.py::test_a_user_who_may_only_take_snapshots[2.15.4-1-directory]
  - integration/backup/test_corrupt_messages.py::test_each_corrupt_message_keeps_its_last_backup[directory]
  - integration/backup/test_corrupt_messages.py::test_a_purge_across_a_corrupt_message
  - integration/backup/test_corrupt_messages.py::test_a_key_restore_prunes_nothing_by_a_suspect_backup[2.15.4]
  - integration/backup/test_damaged_chains.py::test_a_chain_that_verifies_restores[gap-2.15.4]
  - integration/backup/test_damaged_chains.py::test_a_chain_that_verifies_restores[gap-2.14.11]
  - integration/backup/test_retention_contract.py::test_damage_is_replaced_and_pushes_out_no_intact_set[info-1-directory]
  - integration/backup/test_retention_contract.py::test_damage_is_replaced_and_pushes_out_no_intact_set[drill-1-encrypted]
  - integration/backup/test_retention_contract.py::test_a_key_that_opens_no_data_is_no_damage
  - integration/backup/test_went_back.py
  - integration/restore/test_from_store.py::test_a_prune_keeps_the_set_of_a_killed_merge
  - integration/backup/test_store_format.py::test_the_metadata_key_backs_up_and_opens_no_message
  - integration/backup/test_consistent.py::test_no_work_is_lost
  - integration/cluster/test_moves_by_steps.py::test_nothing_is_lost_on_the_way
  - integration/restore/test_missing_messages.py::test_a_purge_is_a_conflict_and_replace_undoes_it
  - integration/restore/test_missing_messages.py::test_one_new_message_does_not_explain_a_purge
  - integration/restore/test_missing_messages.py::test_a_message_that_never_expires_comes_back_among_old_ones
  - integration/restore/test_full_quotas.py::test_a_stream_returns[full-stream]
  - integration/restore/test_full_quotas.py::test_a_stream_returns[full-stream-rollback]
  - integration/restore/test_full_quotas.py::test_a_stream_returns[reserved-account]
  - integration/restore/test_full_quotas.py::test_a_stream_returns[only-tier-R3]
  - integration/restore/test_full_quotas.py::test_what_cannot_return_is_not_deleted
  - integration/restore/test_mixed_versions.py::test_restore_replace_and_merge_through_the_newest_server[app-n1]
  - integration/restore/test_safety_backup.py::test_module_killed[V1-sending]
  - integration/restore/test_safety_backup.py::test_put_back_when_the_restore_fails[2.12.15]
  # Data stored by earlier releases.
  - integration/releases/test_stored.py::test_sets
  - integration/releases/test_stored.py::test_records_of_a_site
  - integration/releases/test_stored.py::test_reports
  - integration/releases/test_stored.py::test_places[shared-1.0.0]
  - unit/test_released_interface.py::test_all_of_a_release_is_still_there
  - integration/backup/test_partial_recovery.py::test_a_rehearsal_under_the_same_name_is_no_recovery_of_a_drained_queue[merge-new_host]
  - integration/restore/test_deletion.py::test_a_bypassed_reservation_proves_nothing
  - integration/restore/test_deletion.py::test_without_a_reservation_a_late_update_is_reported
  - integration/site/test_fenced_backups.py::test_a_stored_fence_is_not_restored
  - integration/known_issues/test_shard_metrics.py
  # Expiry, wildcard subjects, and failures after a change.
  - integration/restore/test_expiry.py::test_all_messages_have_expired[max_age]
  - integration/runbooks/test_gone_anyway.py::test_backup_and_assess_agree
  - integration/restore/test_wildcard_subjects.py::test_replacing_the_wildcard_stream[*.audit.>]
  - integration/restore/test_changed_on_failure.py::test_a_replacement_that_fails_after_the_deletion[account_restore-APP]
  - integration/topologies/test_home_cluster.py::test_restore_replace_and_merge[1]
  # Ordinary twin cases with traffic, an object store and a new backup host, and a test of their judge.
  - integration/twin/test_sample.py::test_an_ordinary_account_survives_two_losses[1-1]
  - integration/twin/test_sample.py::test_an_ordinary_account_survives_two_losses[11-1]
  - integration/twin/test_sample.py::test_an_ordinary_account_survives_two_losses[23-1]
  - integration/twin/test_sample.py::test_an_ordinary_account_survives_two_losses[163-1]
  - integration/twin/test_planted.py::test_the_judge_catches_it[replaces_without_safety_backup-replacement]
  # Stored twin cases, MinIO and the nats CLI.
  - integration/twin/test_sample.py::test_the_twins_stay_equal_when_streams_move
  - integration/twin/test_sample.py::test_a_restored_interest_stream_does_not_copy_again_what_nobody_wanted
  - integration/twin/test_sample.py::test_a_restore_warns_if_the_consumer_of_a_source_may_send_such_messages_again
  - integration/backup/test_jetstream_backup_copy.py
  - integration/restore/test_interop.py
  # These need git, or libraries that `make test` does not install.
  - integration/connection/test_connect_errors.py::test_addresses
  - unit/archive/test_batches.py
  - unit/archive/test_highway.py
  - unit/archive/test_written_v1.py
  - unit/report/test_types.py
  - unit/test_contract.py::test_no_file_has_unwanted_text
  - unit/test_documentation.py::test_nothing_names_an_address_that_the_project_does_not_have

full:
  # Many intervals, or much data.
  - unit/repository/test_journal.py::test_failures_other_writers_and_prunes
  - unit/repository/test_journal.py::test_the_memory_of_a_restore_is_bounded
  # The libraries retry for seconds.
  - unit/store/test_proxies.py
  # It compiles with numba many times.
  - unit/archive/test_compiled.py
