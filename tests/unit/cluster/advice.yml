---
# For each command of a finding, the test of tests/integration that runs it as printed.
backup_carried:
  backup: findings/test_advice_for_losses.py::test_the_findings_about_backups
backup_damaged:
  backup: findings/test_advice_for_losses.py::test_the_findings_about_backups
backup_missing:
  backup: findings/test_advice_for_losses.py::test_the_findings_about_backups
backup_old:
  backup: findings/test_advice_for_losses.py::test_old_backups_of_an_idle_stream
consumer_missing_replicas:
  nats stream edit: runbooks/test_renamed_cluster.py::test_the_advice_brings_back_a_missing_replica
  step-down: cluster/test_advice.py::test_an_older_server_leads_a_stream
consumer_moving:
  step-down: cluster/test_advice.py::test_an_older_server_leads_a_stream
consumer_position_lost:
  assess: runbooks/test_consumer_positions.py::test_the_newest_backup_is_from_after_the_loss
  restore: runbooks/test_consumer_positions.py::test_a_power_cut_takes_positions_and_leaves_the_streams
jetstream_disabled:
  df: cluster/test_full_disks.py::test_a_full_disk_that_nobody_knows_of
loss_unproven:
  accept_loss: findings/test_advice_for_losses.py::test_a_possible_loss_is_a_warning_until_it_is_undone_or_accepted
  restore: findings/test_advice_for_losses.py::test_a_possible_loss_is_a_warning_until_it_is_undone_or_accepted
member_dead:
  node_loss: runbooks/test_first_assess.py::test_next_leads_to_the_removal
meta_quorum_lost:
  quorum_loss: runbooks/test_first_assess.py::test_next_restores_the_quorum
mirror_holds_origin:
  nats consumer rm: site/test_queues.py::test_the_remedy_frees_an_origin_whose_mirror_is_away
  nats stream purge: site/test_queues.py::test_the_remedy_frees_an_origin_whose_mirror_is_away
mirror_limited:
  site_setup: findings/test_advice_for_sites.py::test_the_setup_repairs_the_mirrors
mirror_missing:
  nats stream rm: findings/test_advice_for_sites.py::test_the_mirror_of_a_deleted_origin
mirror_purged:
  nats stream purge: findings/test_advice_for_sites.py::test_jobs_that_only_the_mirror_has
  nats stream rmm: findings/test_advice_for_sites.py::test_jobs_that_only_the_mirror_has
mirror_silent:
  site_failover: findings/test_advice_for_sites.py::test_a_failover_and_the_way_back
mirror_split:
  site_failback: findings/test_advice_for_sites.py::test_a_failover_and_the_way_back
mirror_stranded:
  nats stream get: findings/test_advice_for_sites.py::test_jobs_that_only_the_mirror_has
  nats stream purge: findings/test_advice_for_sites.py::test_jobs_that_only_the_mirror_has
  nats stream rmm: findings/test_advice_for_sites.py::test_jobs_that_only_the_mirror_has
no_backups:
  backup: findings/test_advice_for_losses.py::test_the_findings_about_backups
pod_held_back:
  the interrupted runbook: ../k8s/test_maintenance.py::test_replace_disks
restore_unfinished:
  restore: findings/test_advice_for_losses.py::test_an_unfinished_restore
sets_unverified:
  verify: findings/test_advice_for_losses.py::test_old_backups_of_an_idle_stream
standby_missing:
  site_failback: findings/test_advice_for_sites.py::test_a_failover_and_the_way_back
stream_behind:
  accept_loss: findings/test_advice_for_losses.py::test_accepting_one_loss_after_the_other_changes_no_stream
  restore: findings/test_advice_for_losses.py::test_a_restore_returns_the_old_messages_and_keeps_the_new
stream_copies_differ:
  backup: cluster/test_diverged_copies.py::test_a_copy_with_a_hole_is_found_and_healed
  nats stream edit: cluster/test_diverged_copies.py::test_a_copy_with_a_hole_is_found_and_healed
  step-down: cluster/test_diverged_copies.py::test_a_copy_with_a_hole_is_found_and_healed
stream_copy_ahead:
  jetstream_salvage: cluster/test_stray_copies.py::test_both_choices_for_a_stream_that_went_on
  nats stream edit: cluster/test_stray_copies.py::test_both_choices_for_a_stream_that_went_on
  restore: cluster/test_stray_copies.py::test_both_choices_for_a_stream_that_went_on
stream_incomplete:
  accept_loss: findings/test_advice_for_losses.py::test_a_possible_loss_is_a_warning_until_it_is_undone_or_accepted
  restore: findings/test_advice_for_losses.py::test_a_possible_loss_is_a_warning_until_it_is_undone_or_accepted
stream_left_over:
  jetstream_salvage: cluster/test_stray_copies.py::test_both_choices_for_a_stream_that_went_on
  restore: cluster/test_stray_copies.py::test_both_choices_for_a_stream_that_went_on
stream_lost:
  accept_loss: findings/test_advice_for_losses.py::test_accepting_one_loss_after_the_other_changes_no_stream
  restore: findings/test_advice_for_losses.py::test_a_restore_returns_the_old_messages_and_keeps_the_new
stream_missing:
  assess: cluster/test_unplaced.py::test_the_last_server_of_a_stream_is_removed
  nats stream rm: cluster/test_unplaced.py::test_the_last_server_of_a_stream_is_removed
  restore: cluster/test_unplaced.py::test_the_last_server_of_a_stream_is_removed
stream_missing_replicas:
  nats stream edit: runbooks/test_renamed_cluster.py::test_the_advice_brings_back_a_missing_replica
  step-down: cluster/test_advice.py::test_an_older_server_leads_a_stream
stream_moving:
  step-down: cluster/test_advice.py::test_an_older_server_leads_a_stream
stream_not_mirrored:
  site_setup: findings/test_advice_for_sites.py::test_the_setup_repairs_the_mirrors
stream_origin_unreachable:
  step-down: cluster/test_advice.py::test_a_mirror_that_does_not_reach_its_origin
stream_purged:
  accept_loss: findings/test_advice_for_losses.py::test_a_possible_loss_is_a_warning_until_it_is_undone_or_accepted
  restore: findings/test_advice_for_losses.py::test_a_possible_loss_is_a_warning_until_it_is_undone_or_accepted
stream_recreated:
  accept_loss: findings/test_advice_for_losses.py::test_accepting_one_loss_after_the_other_changes_no_stream
  restore: findings/test_advice_for_losses.py::test_a_restore_returns_the_old_messages_and_keeps_the_new
stream_sourcing_stalled:
  step-down: findings/test_stalled_sourcing.py::test_a_stall_is_reported_until_a_new_leader_resumes
stream_unloadable:
  nats stream add: findings/test_unloadable.py::test_an_empty_meta_file_loses_nothing
survivor_left_out:
  assess: runbooks/test_empty_servers.py::test_the_advice_brings_the_survivor_back
writes_refused:
  df: cluster/test_full_disks.py::test_a_disk_that_is_full
