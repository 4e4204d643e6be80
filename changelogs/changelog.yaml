---
ancestor: null
releases:
  0.1.0:
    changes:
      release_summary: Adds backup, verification and restore in the ``nats`` CLI format,
        quorum-checked peer removal, recovery runbooks and AWX content.
    fragments:
      - first-release.yml
    modules:
      - description: Back up the JetStream streams of an account to a directory or
          object store.
        name: jetstream_account_backup
        namespace: ''
      - description: Block publishers on JetStream streams whose only replica is lost.
        name: jetstream_account_hold
        namespace: ''
      - description: Restore JetStream streams that were recreated empty after a server
          loss.
        name: jetstream_account_recover
        namespace: ''
      - description: Restore the JetStream streams of an account from a backup.
        name: jetstream_account_restore
        namespace: ''
      - description: Test JetStream backups with a restore drill.
        name: jetstream_backup_drill
        namespace: ''
      - description: List and verify JetStream backups.
        name: jetstream_backup_info
        namespace: ''
      - description: Prune JetStream backup sets according to a retention policy.
        name: jetstream_backup_prune
        namespace: ''
      - description: Generate an HTML status report for a JetStream backup repository.
        name: jetstream_backup_report
        namespace: ''
      - description: Check the health, quorum and replication of a JetStream cluster.
        name: jetstream_cluster_info
        namespace: ''
      - description: Step down the Raft leader of a stream, consumer or meta group.
        name: jetstream_leader_stepdown
        namespace: ''
      - description: Recover a JetStream meta group from quorum loss.
        name: jetstream_meta_rescue
        namespace: ''
      - description: Evacuate all streams and consumers from a JetStream server.
        name: jetstream_peer_evacuate
        namespace: ''
      - description: Remove a Raft peer from a JetStream cluster or stream.
        name: jetstream_peer_remove
        namespace: ''
      - description: Salvage JetStream streams from the disk of a dead server.
        name: jetstream_salvage
        namespace: ''
      - description: Back up a JetStream stream and its consumers.
        name: jetstream_stream_backup
        namespace: ''
      - description: Restore a JetStream stream and its consumers from a backup.
        name: jetstream_stream_restore
        namespace: ''
    plugins:
      filter:
        - description: Return the connection options of one account.
          name: account
          namespace: null
        - description: Explain why a server is not safe to stop.
          name: safe_to_stop
          namespace: null
    release_date: '2026-11-23'
  1.0.0:
    changes:
      release_summary: Adds incremental and continuous backups, point-in-time restore,
        safety backups, encrypted off-site copies, retention, site failover, desired
        state and monitoring. It broke some playbooks for 0.1.0, so upgrade to 1.1.0.
      security_fixes:
        - A server can no longer make a module publish to other subjects.
        - Names and symlinks in backups cannot escape ``path``.
        - Output masks secrets, and escapes control characters and templates.
    fragments:
      - copies-sites-and-state.yml
    modules:
      - description: Apply a desired state to a JetStream account.
        name: jetstream_account_apply
        namespace: ''
      - description: Continuously back up a JetStream account for point\-in\-time
          restore.
        name: jetstream_account_archive
        namespace: ''
      - description: Detect configuration drift in a JetStream account or backup.
        name: jetstream_account_diff
        namespace: ''
      - description: Export the configuration of a JetStream account as YAML.
        name: jetstream_account_export
        namespace: ''
      - description: Copy JetStream backups off\-site to S3 or another object store.
        name: jetstream_backup_copy
        namespace: ''
      - description: Download a JetStream backup set from an object store.
        name: jetstream_backup_fetch
        namespace: ''
      - description: Consolidate incremental JetStream backups into full backups.
        name: jetstream_backup_merge
        namespace: ''
      - description: Export Prometheus metrics for JetStream backups.
        name: jetstream_backup_metrics
        namespace: ''
      - description: Pin a JetStream backup set to protect it from pruning.
        name: jetstream_backup_pin
        namespace: ''
      - description: Rotate the encryption keys of off\-site JetStream backups.
        name: jetstream_backup_rekey
        namespace: ''
      - description: Manage durable JetStream consumers.
        name: jetstream_consumer
        namespace: ''
      - description: Gather information about a JetStream account, its streams and
          consumers.
        name: jetstream_info
        namespace: ''
      - description: Manage JetStream key\-value buckets.
        name: jetstream_kv_bucket
        namespace: ''
      - description: Send a runbook report or finding by webhook or email.
        name: jetstream_notify
        namespace: ''
      - description: Manage JetStream object store buckets.
        name: jetstream_object_bucket
        namespace: ''
      - description: Fail over JetStream streams to the standby site.
        name: jetstream_site_failover
        namespace: ''
      - description: Check the replication lag and mirror health of a standby site.
        name: jetstream_site_info
        namespace: ''
      - description: Mirror JetStream streams to a standby site.
        name: jetstream_site_mirror
        namespace: ''
      - description: Rejoin a recovered site as the standby site after a failover.
        name: jetstream_site_rejoin
        namespace: ''
      - description: Perform a planned switchover to the standby site.
        name: jetstream_site_switch
        namespace: ''
      - description: Synchronize consumer positions to the standby site.
        name: jetstream_site_sync
        namespace: ''
      - description: Manage JetStream streams.
        name: jetstream_stream
        namespace: ''
      - description: Write runbook output files.
        name: runbook_write
        namespace: ''
    plugins:
      callback:
        - description: Write an HTML report for each playbook run.
          name: report
          namespace: null
      filter:
        - description: Return the name of an account's directory.
          name: directory
          namespace: null
        - description: Return the message of a failed task.
          name: runbook_failure
          namespace: null
        - description: Validate a value against a list of choices.
          name: survey_choice
          namespace: null
        - description: Convert a multiline AWX survey answer to a list.
          name: survey_list
          namespace: null
        - description: Convert an AWX survey answer back to a string.
          name: survey_text
          namespace: null
      inventory:
        - description: Discover the servers of a NATS cluster as inventory hosts.
          name: cluster
          namespace: null
    release_date: '2026-12-26'
  1.1.0:
    changes:
      breaking_changes:
        - From 0.1.0 - replacing a stream without a safety backup, and overwriting
          or pruning the last backup of a lost stream, need an option.
        - From 1.0.0 - the backup playbook defaults to full backups, and only warns
          about lost streams.
        - Upgrade all hosts that share a repository or a site together.
      bugfixes:
        - AWX - jobs and off-site copies work in the execution environment.
        - Backup - fix failures with slow links, slow disks, leafnodes, empty streams
          and memory consumers.
        - Desired state - consumer changes cannot silently lose messages, and each
          account gets only its own declarations.
        - Input - honor spaces in lists, the inventory's backup host and the URL of
          a context. Reject names that YAML altered.
        - Off-site copies - a new host, retention or rekeying cannot destroy the last
          intact copy. Rekey if one entry had two SSH keys.
        - Repair - fail if a second server dies or empty servers form their own cluster.
        - Restore - detect missing messages, preserve consumer and source positions,
          and keep applications from racing a replacement.
        - Sites - mirrors keep unprocessed jobs, deleted messages stay deleted, and
          the fence stops consumers. Run ``site_setup`` once.
      known_issues:
        - Before nats-server 2.15, an R1 sourcing stream can skip messages while it
          is evacuated.
      minor_changes:
        - Add merge restores, consistent backups, diskless backup hosts, Kubernetes
          repairs and the evacuation of several servers.
        - Detect diverged replicas and misspelled variables.
        - Lists, times, durations and sizes have one syntax everywhere.
        - Transfers adapt to the link, and local modules start faster.
      release_summary: Runs the playbooks of 0.1.0 and 1.0.0, and reads everything
        that they stored. See ``docs/upgrading.md``.
      security_fixes:
        - Templates in an exported description ran when the file was loaded as variables.
          Export again.
    fragments:
      - compatibility.yml
    modules:
      - description: Restore keys in a JetStream key\-value bucket from a backup or
          to a point in time.
        name: jetstream_kv_restore
        namespace: ''
    objects:
      role:
        - description: Replace server disks one at a time.
          name: replace_disks
          namespace: null
        - description: Remove servers from a cluster permanently.
          name: scale_down
          namespace: null
    release_date: '2026-12-29'
  1.2.0:
    changes:
      breaking_changes:
        - A restore with ``system`` refuses to destroy the unsaved orphaned replicas
          of other streams. Salvage them, or set ``accept_loss_of``.
        - Runbooks fail instead of reporting an unverified success, and external commands
          cannot prompt. See ``docs/upgrading.md``.
      bugfixes:
        - A merge warns when a consumer of a recreated mirror or a rolled-back stream
          will receive acknowledged messages again.
        - A replacement no longer times out on an empty stream that a stalled restore
          left without a leader.
        - A restore of an R1 queue keeps messages that had reached ``max_deliver``
          before a partial purge or a rollup.
        - A standalone server before 2.12.15 keeps its stream if other accounts have
          left no space for a rollback.
        - AWX - reruns preserve your settings, unanswered surveys keep inventory values,
          and a failed job fails its workflow.
        - After a promotion on a 2.15 cluster, a restart no longer makes sourcing
          streams copy all messages again.
        - An incremental backup no longer reports a change in each run for a stream
          that never had a message.
        - Backup - support nats-server 2.10.0 to 2.10.20 and accounts without tier
          R1. Save the last interval when systemd stops the job.
        - Concurrent runs, thousands of consumers and large messages no longer fail
          or stall a restore or switchover.
        - Desired state - durations in nanoseconds are no longer read as seconds.
        - From 2.14, a recreated consumer keeps its ``by_start_time`` policy if its
          next message is gone.
        - Merge - recover from interruptions and repeated losses, report skipped messages,
          and serve no stale bucket values.
        - On nats-server 2.10, fix switchovers, restores without ``max_consumers``,
          the step-down advice and a stall in replace_disks.
        - Relative paths stored backups inside the installed collection. Read ``docs/upgrading.md``
          before you install.
        - Repository - unreadable files never count as missing, retention keeps the
          last intact set, and root preserves ownership.
        - Restore - a full quota can no longer lose a replaced stream. Mixed server
          versions and renamed buckets work.
        - Restore and sites - applications can redeclare their streams and consumers,
          which neither skip nor recopy messages.
        - Runbooks - never exceed the plan, or report success after a module failure,
          a lost quorum or a stalled mirror.
        - Sites - a failover no longer mistakes a site at its connection limit for
          a lost one.
        - The assess runbook also finds orphaned R1 streams, and orphaned replicas
          during an unfinished restore.
        - cluster_loss - the plan no longer warns that the streams it restores are
          lost.
      minor_changes:
        - Add ``warning_details``, and the options ``plan_ids``, ``on_conflict_streams``
          and ``accept_loss_of``.
        - All runbooks and continuous backups work directly on an object store. Backup
          jobs can use a key that decrypts no messages.
        - Declarations accept JSON from the ``nats`` CLI.
        - Large restores are faster. Earlier releases cannot read the new manifests,
          so upgrade the restoring hosts first.
        - Messages and documentation use standard terms, and the terminal shows plans,
          findings and losses as tables. Codes are unchanged.
        - Repairs stop, start and wipe servers that are inventory hosts.
        - Support auth callouts, low subscription limits, ansible-core 2.22, nats-py
          2.17 and Mitogen.
        - The new playbook ``backup_host`` installs scheduled backups.
        - The playbooks, filters and results that 1.1.0 deprecated are supported aliases,
          and will not be removed.
      release_summary: Scheduled backups with one playbook, and object stores as full
        repositories. Installations of this release report version 1.1.0.
      security_fixes:
        - Passwords could reach syslog, verbose output or template errors. Change
          any that you used in a URL on ansible-core 2.22.
        - Reject TLS options with a ``ws://`` URL, which sent credentials unencrypted.
    fragments:
      - production.yml
      - vocabulary.yml
    modules:
      - description: Wipe, copy or read a server's JetStream store directory.
        name: runbook_server_store
        namespace: ''
    plugins:
      filter:
        - description: Return the object store settings for a repository.
          name: runbook_store
          namespace: null
    release_date: '2027-01-01'
