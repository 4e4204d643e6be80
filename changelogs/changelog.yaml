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
