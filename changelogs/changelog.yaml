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
  1.3.0:
    changes:
      bugfixes:
        - A V1 backup with more than 2 million subjects, or an index above 32 MiB,
          could not be restored selectively or merged, and full verification ignored
          its index.
        - A confirmed node_loss or quorum_loss no longer stops with a parser error
          on ansible-core 2.16.
        - A confirmed restore uses the backup sets that its plan showed.
        - A drill that found a difference early in a long stream failed with a connection
          error instead of naming it.
        - A file that was missing from one backup set no longer marks the sets that
          share the backup as damaged.
        - A journal that lost its head was ignored and then pruned. Heads and markers
          are now rebuilt.
        - A merge in another cluster of the same name neither releases a protected
          backup set nor makes the real merge skip jobs.
        - A merge into a busy stream with more than 2 million interior deletes failed
          with ``stream_busy``, and a merge of a few keys listed all keys of the bucket.
        - A merge no longer needs ``allow_data_loss`` for messages that would have
          expired anyway.
        - A module that fails or is cancelled after it has changed something reports
          ``changed``.
        - A point-in-time restore warns with ``older_backup`` whenever no backup reaches
          the requested time.
        - A prune lists the backup sets once, not once for each journal.
        - A scheduled backup consolidated the chains of a continuous backup in every
          run, so each off-site copy uploaded whole streams.
        - A standalone server with a cluster name receives one restore at a time.
        - An empty ``NATS_URL`` or other connection variable counts as unset, as in
          the ``nats`` CLI.
        - An idle stream no longer keeps the packs of deleted streams from being pruned.
        - Compiled code is now also cached if the home directory is group-writable,
          as in execution environments. The cache is then in the private directory
          ``/var/tmp/natsops-<uid>``.
        - Consumers that were restored from a rewritten V1 snapshot got a new creation
          time at each server start.
        - Continuous backup - reread renewed credentials files and NATS contexts,
          and exit if access stays denied for a minute.
        - Corrected the commands of ``stream_copies_differ``, ``mirror_missing`` and
          ``mirror_purged``.
        - Declarations accept long retention times in seconds, and saved ``nats``
          CLI output beside them, as 1.1.0 did.
        - In a super-cluster, a restored stream stays in its own cluster. Otherwise
          the run warns with ``cluster_differs`` or ``cluster_unknown``.
        - List all accounts on nats-server before 2.10.28 and 2.11.2. Only a random
          256 were inspected.
        - Match accounts by ID in operator mode. A renamed account, or a shared or
          reused name, caused false losses and advice that rolled back intact streams.
          Repairs and restores now choose the repository directory by ID.
        - Object stores - read an object back if its write got no response or a server
          error, and retry after HTTP 409.
        - Object stores - refuse ``lock_days`` on ``rclone serve s3``, where each
          lock request overwrote its object.
        - Off-site copies upload fewer incremental backups twice.
        - On an untested ansible-core, repairs prove a server's host and user before
          they change it.
        - Point-in-time restores, listings and prunes pass over damaged sets and journal
          entries. Errors name the last good recovery point.
        - Probe streams and fences no longer overlap with streams whose subjects begin
          with a wildcard.
        - Promotions on 2.15 keep the source sequence of the last message before a
          deleted tail.
        - Recovery points use server time, so a wrong clock on the backup host no
          longer selects the wrong state. Backups warn with ``clock_skew``.
        - Restores and promotions on 2.15 no longer raise the sequence in the last
          ``Nats-Stream-Source`` header of an interest stream if its source has only
          skipped messages since.
        - Retention deleted the history of continuous backups. It now keeps up to
          7 days of it by default.
        - Retention keeps the backup set of a lost stream after a partial restore,
          also on a new backup host.
        - Runbooks keep the link, the aliases and the boot setting of a systemd unit
          that they stop and start.
        - Runbooks no longer print the warnings of internal module calls on ansible-core
          2.21 and 2.22.
        - Runbooks read an off-site copy with the environment's credentials if those
          in ``jetstream_copies`` cannot, as 1.1.0 did.
        - Saved cluster states and accepted losses are compared with backups in server
          time.
        - Scheduled backups and new backup chains no longer interrupt continuous history.
        - Verifications and restores report the loss of a backup set in an object
          store.
        - With ``lock_days``, packs are locked before their commit, and the next backup
          locks what a killed one left unlocked.
        - assess - a memory stream that its server cannot back up is the warning ``backup_unsupported``,
          not a critical finding.
        - assess - remembers an accepted loss while other losses remain.
        - assess, node_loss, jetstream_peer_remove - an ephemeral consumer on a dead
          server is no loss, and blocks no repair.
        - backup - with ``jetstream_system``, a stream whose leader lacks messages
          fails, and its account is not pruned. An incomplete follower causes a warning.
        - backup and restore - backups store a fenced stream with the application's
          configuration, and restores strip the fence from existing backups. Both
          warn with ``stream_fenced``.
        - backup, assess and the repair runbooks - messages that retention would have
          removed anyway are no longer a loss, and protect no backup set. ``assess``
          lists such a stream as ``stream_reset``.
        - backup_host role - a failed or interrupted run leaves the working installation.
          The role stages changes, and installs them after a successful backup. The
          upgrade and each change of the requirements create a new virtual environment,
          so list libraries that you installed by hand in ``backup_host_requirements``.
        - backup_host role - name the file that a ``file`` lookup cannot read.
        - backup_host role - refuse to switch an installation to another cluster and
          repository, which silently ended the first cluster's backups. ``backup_host_replace``
          allows it.
        - backup_host role - reject invalid ``jetstream_notifications``, and notify
          even if the virtual environment is broken.
        - cluster_loss - count the lost messages of a stream that was recreated, before
          or after the loss.
        - cluster_loss and restore roles - an account is restored after those that
          it mirrors or sources from. The run waited a minute for such an origin,
          and then reported it as unreachable.
        - cluster_loss role - an account with unusable credentials, no usable backup
          or an impossible placement no longer blocks the others. The plan lists it,
          and the run fails after it has restored the rest.
        - desired state - a killed recreation of an empty stream no longer loses its
          consumers.
        - 'desired state and sites - ``recreate: backup``, ``state: absent``, ``prune``,
          promotions and rejoins no longer lose acknowledged messages if an application
          updates its stream during the run. Where the server cannot block that update,
          the run fails with ``stream_busy`` or ``fence_lifted``.'
        - evacuate - refuses to move a stream whose replicas have diverged.
        - jetstream_account_hold - a held stream no longer fills from its sources,
          which prevented its restore.
        - jetstream_backup_copy - retention at the destination keeps the backup set
          that an unfinished merge needs.
        - jetstream_backup_copy - the off-site set with a lost stream stays protected
          until the backup of its recovery has arrived.
        - jetstream_backup_copy, jetstream_backup_fetch - transfer merge logs, pins,
          and verification and drill results. A repeated merge from an off-site copy
          returned finished jobs. A run that transfers only a log or a pin reports
          a change.
        - jetstream_backup_drill, drill - a drill no longer passes if the newest backup
          set is damaged or has lost a backup.
        - jetstream_cluster_info - ``stream_copies_differ`` also finds replicas that
          lack their oldest messages, and gaps in busy streams.
        - jetstream_cluster_info - no longer reports ``server_unhealthy`` for a busy
          server that skipped its health check.
        - jetstream_kv_restore - it warns with ``repository_damaged`` if it passes
          over a damaged backup set.
        - merge - if newer messages have replaced all backed-up ones of a recreated
          stream, the merge still renumbers it, which ends the loss report.
        - node_loss - report the losses of a server that is known only by its peer
          ID, and fence it. Finished jobs and expired messages no longer count as
          lost.
        - node_loss and quorum_loss restart an empty 2.10 server that does not receive
          the meta log.
        - node_loss, quorum_loss - read a saved cluster state from an object store
          also if the repository is a directory.
        - node_loss, quorum_loss, salvage - a resumed run reports streams that it
          only had to release, and counts lost messages.
        - node_loss, quorum_loss, salvage, jetstream_account_hold, jetstream_account_recover
          - a repair reverted streams and consumers to their backed-up configuration.
          It now keeps later changes, and the plan lists them.
        - quorum_loss - report the lost messages of streams whose server was shut
          down cleanly or has been dead for minutes.
        - replace_disks - the plan warns if an old store will lower a server's storage
          limit, and the closing message has the steps that restore it. A rerun no
          longer wipes a server that was catching up.
        - restore - a rollback uses the requests that the preflight checked, and a
          failure no longer leaves a leaderless stream fenced.
        - restore - no longer fails with ``stream_not_found`` if a busy meta leader
          learns of the restored stream late.
        - restore - require ``restore_into`` to restore a deleted account's backups
          into a new account with its name, unless all IDs are new.
        - restore, desired state and sites - on a cluster, the consumers of a backup
          no longer reappear on a seeded mirror, or after a deletion that follows
          a restore within seconds. They could also leave a restored consumer unresponsive.
        - sites - a rejoin or switchover checks that the mirror fits before it deletes
          the former origin. A failover fails if the old site accepted messages behind
          its fence. A resumed promotion waits for its replicas.
        - sites - warn with ``jobs_at_risk`` that a mirror can purge a replica of
          an interest stream on 2.11 and 2.12.
      minor_changes:
        - A point-in-time restore returns the ``recovery_point`` that it reached.
        - Backup chains end by size, not after 32 runs or 10,000 intervals. ``chain_max=0``
          of a continuous backup sets no number.
        - Backups to an object store compact their packs, also with a metadata-only
          key or object lock. A restore downloads only the data of its streams. Such
          backup sets have format 3, which earlier releases refuse, so upgrade all
          hosts of a repository.
        - Commands in findings and reports no longer contain ``restore_replace_confirm``
          or ``--force``. They first print a plan, or ask.
        - Every fallback from an incremental to a full backup now warns, with the
          new code ``increment_failed`` where no other applies. The metrics ``natsops_archive_fallbacks``
          and ``natsops_runbook_last_run_fallbacks`` count them, and the alert ``NatsopsRepeatedFullBackups``
          reports those of a continuous backup.
        - If the backup host is unreachable, the recovery runbooks print a command
          that runs them on the controller.
        - Incremental and continuous backups of streams with many interior deletes
          store only the new deletions, and no longer fall back to full backups above
          300,000. They keep an index in the cache directory. Earlier releases refuse
          such backup chains as too new.
        - Incremental backups read small messages more than twice as fast.
        - Incremental, consolidated and rewritten backups are compressed if ``cramjam``
          is installed. The format is unchanged.
        - Modules and runbooks warn with ``context_overridden`` if the environment
          overrides a context. Errors name the server.
        - Modules start faster, especially on Python 3.9 to 3.12. Runbooks on a local
          connection start fewer processes.
        - Object stores - support stores without conditional writes or range requests,
          and ``file://`` without hard links.
        - Restores and repairs count expired messages in ``expired``. They warn with
          ``messages_expired`` if none is left, and with ``expires_soon`` before the
          last message or a consumer with an ``inactive_threshold`` expires.
        - Runbooks and ``backup_host`` warn about unknown, unused ``jetstream_*``
          variables, and suggest variables by meaning.
        - Selective and point-in-time restores, renames, merges, drills, reruns and
          full verifications are several times faster for small messages if ``numba``
          is installed.
        - The ``slow_checksums`` notice also names ``numba``, ``cramjam`` and ``pyrage``
          if a long run would have gained from them.
        - The role ``backup_host`` and ``execution-environment.yml`` install ``cramjam``
          and ``numba`` if pip finds their wheels, and otherwise continue without
          them. They need about 300 MB of disk space. On an offline host, add their
          wheels to the ``--find-links`` directory.
        - The sizing calculator estimates the uploads to an object store.
        - '``mode: auto`` no longer counts overwritten or acknowledged messages as
          new. In a directory, it takes a full backup where that is faster.'
        - assess - advise adding a login for an account that has streams but none
          (``account_without_login``), instead of a backup that cannot help. ``assess_ignore_accounts``
          lists accounts that need no backups.
        - assess and the repairs - the finding ``account_usage_stale`` reports servers
          that still count a removed peer's data.
        - backup role - in operator mode with a full resolver, the run stores the
          newest JWT of every account. The system user needs ``$SYS.REQ.CLAIMS.LIST``
          and ``$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP``; without them, the run warns. ``jetstream_backup_copy``
          and ``jetstream_backup_rekey`` include the JWTs.
        - backup role - with ``jetstream_system``, the run warns of accounts that
          have streams but no credentials, records them in the repository, and exports
          ``natsops_backup_uncovered_accounts`` for the alert ``NatsopsAccountsUncovered``.
          ``jetstream_ignore_accounts`` lists the exceptions.
        - backup_host role - ``backup_host_instance`` installs the jobs of several
          clusters side by side.
        - cluster_loss role - the run pushes the backed-up account JWTs if the resolver
          has only the system account, and otherwise those in ``cluster_loss_push_accounts``.
          It never replaces a newer JWT.
        - history - this new playbook and its AWX template print the timeline, and
          the command that plans the undo of each loss.
        - jetstream_account_hold, jetstream_account_recover - add the option ``last_picture``
          and the result ``changes``.
        - jetstream_account_recover - add the option ``stale_survivors``, which quorum_loss
          sets for an outdated meta group.
        - jetstream_backup_info - ``restorable`` includes earlier backup chains, also
          when listing an object store.
        - jetstream_backup_info - ``timeline`` lists when streams were created, deleted,
          purged, rolled back or reconfigured, with the last recovery point before
          each event. The report page draws it with the recovery window.
        - jetstream_backup_info, jetstream_backup_drill - return ``skipped_sets``,
          the damaged sets that are newer than the selected ones.
        - jetstream_backup_messages - this new module counts, searches and exports
          the messages in a backup, lists the revisions of a key, and extracts an
          object.
        - jetstream_backup_metrics, jetstream_backup_report - a directory whose account
          is now backed up into another directory raises no alerts, and drills of
          the repository skip it.
        - jetstream_backup_prune, backup - the rule ``recovery_window`` keeps every
          recovery point of a duration. A prune shows the window before and after,
          and the report page and the metrics show it with its gaps.
        - jetstream_cluster_info - return ``logins`` and ``given_up_ids``. In operator
          mode, the ``name`` of an entry in ``accounts`` is only a label, here and
          in ``jetstream_peer_remove`` and ``jetstream_peer_evacuate``.
        - jetstream_cluster_info - return the configurations of streams and durable
          consumers, and ``clock_offset``.
        - jetstream_kv_restore - request a few selected keys instead of reading the
          entire live bucket.
        - jetstream_notify - the notification of a report names the sending host and
          the ``backup_host`` instance.
        - jetstream_stream_restore, jetstream_account_restore - ``headers``, ``exclude_headers``,
          ``payload_match`` and ``exclude_payload_match`` select messages as ``nats
          backup edit`` does.
        - replace_disks - ``replace_disks_keep_store=false`` deletes each old store,
          for disks that cannot hold two.
        - restore, cluster_loss - warn if the saved cluster state has a newer configuration
          than the backup.
        - runbooks - ``jetstream_credentials_dir`` names a directory of ``.creds``
          files on the backup host. Every run reads it, so new tenants need no change
          to the inventory.
        - verify - a full verification covers the recovery window (``recovery_window``
          in ``jetstream_backup_info``), and reads shared files once.
      release_summary: A timeline of backups, message exports without a restore, backups
        of account JWTs, and several clusters on one backup host.
      security_fixes:
        - Salt snapshots and incremental backups. Their checksums let the holder of
          a metadata key guess short messages.
    fragments:
      - accelerators.yml
      - account-ids.yml
      - aged-buckets.yml
      - backup-host-instances.yml
      - chains-and-compaction.yml
      - disks-and-advice.yml
      - history-and-export.yml
      - losses-and-replicas.yml
      - object-stores.yml
      - one-damaged-object.yml
      - recovery-window.yml
      - repair-after-changes.yml
      - repository-interface.yml
      - restore-after-time.yml
      - safety-rules.yml
      - small-messages.yml
      - source-header.yml
      - start-up.yml
      - stream-deletion.yml
      - tenants.yml
      - timeline-and-tenants.yml
      - variables-and-contexts.yml
    modules:
      - description: Count, search and export the messages in a JetStream backup.
        name: jetstream_backup_messages
        namespace: ''
      - description: Discover accounts, and back up and restore their JWTs.
        name: runbook_accounts
        namespace: ''
    release_date: '2027-01-04'
  1.4.0:
    changes:
      breaking_changes:
        - A runbook that changes streams or servers refuses an extra variable that
          names one of its options but has no effect, such as ``-e until=2``, or ``-e
          restore_before=...`` for ``cluster_loss``. The refusal names the right variable.
          Variables in an inventory, and those of other runbooks in a file, are not
          affected.
        - Payload filters reject syntax that only Python has, such as lookarounds
          and backreferences, as the ``nats`` CLI does. Instead of a negative lookahead,
          use ``exclude_payload_match``.
        - Restores fail with ``stream_unloadable`` instead of deleting the files of
          such a stream, unless ``accept_loss_of`` names it. With the system account,
          ``backup`` and ``state`` fail too.
        - The playbooks refuse to run if Ansible could not parse an inventory that
          was named with ``-i``, ``ANSIBLE_INVENTORY`` or ``ansible.cfg``, or a file
          in an inventory directory. They used to continue with the server in ``NATS_URL``.
      bugfixes:
        - A V1 snapshot that was written from a stream with many large gaps could
          have blocks that span billions of sequences, each of which costs the server
          memory.
        - A backup chain could not be restored if a message was corrupt on the server's
          disk, although it passed a full verification. Restores, merges, exports
          and consolidations now return the intact messages, and warn with ``backup_suspect``.
          This includes existing chains.
        - A backup no longer crashes after a purge across a corrupt message.
        - A backup or restore that a server aborts because of a slow or pausing route
          is repeated with smaller chunks. So is a restore whose host or backup disk
          has paused for over 5 seconds.
        - A full backup of a key-value bucket, an object store or another stream with
          a per-subject limit or rollups could miss the keys that were overwritten
          during its snapshot. Such a backup now gets the changes added, which needs
          the permissions for incremental backups. Without them, it is suspect (``overwritten``),
          and the warning has the number of missing keys. Take new backups of busy
          buckets.
        - A full verification now fails for a backup chain that lacks messages of
          its incremental backups.
        - A merge no longer refuses a stream because a consumer is just being created
          or deleted.
        - A module that read hundreds of accounts could run out of file descriptors.
        - A prune or backup no longer fails with ``locked`` during the first interval
          of a continuous backup, or between two intervals.
        - A recreated bucket or queue that had passed its old last sequence, and a
          rollback that new messages had covered up, went unnoticed. Retention could
          then delete the only backup of the lost messages.
        - A replicated stream can be replaced or merged in a cluster that has reached
          ``max_ha_assets``. Errors name that limit.
        - A restore continues on the remaining servers if one crashes during the run,
          unless that one has the only replica.
        - A restore deletes the probe streams that an interrupted run has left on
          a server that is down. They blocked the stream's subjects.
        - A restore no longer sends a known corrupt V1 record to the server, which
          could remove later revisions of its key instead.
        - A restore repeats a transfer with a smaller window if servers with ``no_fast_producer_stall``
          have dropped a part of it.
        - A restore to nats-server 2.10.14 through 2.12.4 no longer fails for a consumer
          whose own ``filter_subjects`` overlap. It names the consumer and leaves
          it out. In an interest stream, it widens the filters instead.
        - A restore warns with ``consumer_missing`` about a consumer that ``max_ha_assets``
          has left without its replicas.
        - A salvage warns with ``consumer_missing`` about each consumer on the disk
          that the private server cannot load.
        - A stream is no longer ``unchanged`` if its counts match its backup but other
          messages are deleted.
        - A stream is no longer replaced or recreated if its consumers exceed a limit
          that was lowered after their creation, because its rollback would fail.
        - A stream that a server has on its disk but cannot load, for example because
          of an empty ``meta.inf``, is no longer reported as lost. ``assess`` reports
          ``stream_unloadable`` with a remedy that keeps its messages.
        - A stream with consumers can be backed up while the cluster has no meta leader.
        - Account for the replicas in the reservations that nats-server 2.14.11 and
          2.15.4 report for accounts without tiers. A restore could underestimate
          the data in an overfull cluster.
        - An ``age`` binary in FIPS mode is reported as such. Intact backups were
          reported as damaged.
        - Backup - a job that ``max_msgs_per_subject`` has replaced no longer counts
          as purged.
        - Backup - if an object store lost its disk and one object was then replaced
          repeatedly, retention could delete the only backup of the others.
        - Backups and restores wait up to 12 seconds for a leader election, instead
          of failing with ``no_quorum``.
        - Backups of work queues and interest streams no longer fail while clients
          create and delete consumers.
        - Backups succeed on servers with a ``max_pending`` below 8 MiB, from nats-server
          2.12.5. Older servers' errors name the limit.
        - Before nats-server 2.14, a restore no longer fails or leaves a consumer
          unresponsive if the cluster assigns that consumer's only replica to a crashed
          server.
        - Before nats-server 2.15, a backup repeats a snapshot that the server aborts
          because the stream's limits have removed a message block.
        - Certificates and keys in UTF-16, with indentation or on one line also load
          with portable builds of Python, such as those of uv.
        - Drills and salvages handle a stream whose push consumer delivers into the
          stream's own subjects. A drill reported ``different``, and a salvage dropped
          the consumer.
        - Errors of object stores and webhooks name a proxy that is down or refuses
          the request, and its HTTP status. For an object store, the error code is
          then ``store_unreachable``.
        - Full verifications, incremental backups of aged buckets and object locks
          no longer crash with a Python in FIPS mode. After the upgrade, the next
          incremental backups of an aged bucket may scan it to rebuild the cached
          index.
        - If an object store denied access to one account, ``jetstream_backup_copy``
          did not copy the accounts after it.
        - In a repository with more than 200 accounts, an account whose directory
          is named after its ID was not always found by its name, or the other way
          round.
        - Incremental backups of a stream with many interior deletes, such as an aged
          bucket, missed deleted messages that had returned if as many others were
          deleted. All later backups lacked the former and kept the latter, and passed
          verification. Backups now compare the deletions with the server after a
          purge, restart or leader change, and at least hourly. On a difference they
          take a full backup and warn with ``continuity_broken``. The first run after
          the upgrade checks existing chains; for an object store, keep the cache
          directory.
        - On ansible-core 2.22, a null character in an option no longer fails with
          ``Failed to log to syslog``.
        - On nats-server 2.15 without encryption, a stream with ``compression`` lost
          it for the restored messages if the run wrote a V1 snapshot, for example
          to merge a bucket.
        - Payload filters select the same messages as the ``nats`` CLI, in linear
          time. Expressions such as ``(?i)\Wtest\W`` and ``order[\s-_]id`` matched
          too many messages, and nested repetitions could run forever.
        - Progress shows the remaining time only after the transfer rate has settled.
        - Restore - a replicated queue, and a queue at a point in time, keep jobs
          that had reached ``max_deliver`` before a partial purge.
        - Restore - an older standalone server was reported as too full if a snapshot
          exceeded the unreserved part of the account's quota.
        - Restore - before nats-server 2.12.9, refuse to restore a lost stream if
          that would destroy newer messages in its R1 mirror.
        - Restore - if a failed merge could not record its rollback, the next run
          repeats no finished job, or warns of it.
        - Restore - if the meta leader changed during a restore to a server that had
          just started, a consumer could lose its position, and repeat or skip messages.
        - Restore - in a cluster, a restored stream could store every new message
          twice.
        - Restore - messages that were evicted during a V1 snapshot no longer return
          and fail the restore.
        - Restore - runs take turns on a standalone server, which concurrent restores
          can crash.
        - Restore - undoing the rollback of a sourcing stream and its origin from
          their safety backups copies nothing twice.
        - Restore - warn of duplicates if a stream in a disconnected domain may source
          from the restored one, or if an application updates a sourcing stream during
          the run.
        - Restore a work queue whose consumers have overlapping filters, which an
          update can cause before nats-server 2.14.11 and 2.15.4. All jobs are restored.
          The warning ``consumer_missing`` (cause ``filter_overlap``) names the consumer
          that is left out. This also applies to merges, rollbacks and drills.
        - Restore consumers with settings that only their original server version
          accepts, such as a negative ``ack_wait`` or priority groups without a policy.
        - Restore, desired state - before nats-server 2.15, a stream that got its
          replicas and its subjects in one update could accept no messages, or store
          each one twice.
        - Restore, desired state - if another client recreated a stream in the instant
          before its fence, the new stream stayed fenced. If that happened just before
          the deletion, the run now warns.
        - Restores, merges and replacements work while a minority of a stream's servers
          is down. The stream keeps its replicas, and ``replicas_behind`` names the
          offline server. They failed with ``replicas_unsupported``.
        - Retention could delete the last backup of a message that had become corrupt
          on the server, if the stream was already suspect, if a backup had missed
          the corruption, or once the server had dropped the message.
        - Rewriting a V1 snapshot no longer gives a corrupt message a valid checksum.
        - Runbooks that previewed or compared with an account's login failed if its
          password had an invisible character.
        - Sites - a failover finishes the promotion of a mirror that an application
          has updated, and a switchover refuses it.
        - Sites - a failover no longer times out on a slow link if the messages are
          large.
        - Sites - an application's stream update on the old site can no longer lift
          the fence. The run warns where it still could.
        - Sites - before nats-server 2.15, a switchover or failback also takes a safety
          backup of a stream in memory.
        - The drill of a stream that captures advisories no longer fails. Its salvage
          no longer adds the private server's advisories, which could displace saved
          messages.
        - The ends of a recovery window were rounded down, so ``restore_before`` rejected
          the first, and chose an older backup set for the last. ``history`` now prints
          ``oldest`` and ``newest`` as exact RFC 3339 times, and ranges are rounded
          inward.
        - The next backup of a stream that had changed could forget that its previous
          backup was suspect.
        - The progress of a runbook appears at once when the output goes to a pipe
          or a file.
        - The quick check could take the end of a binary message for the last entry
          of a V2 snapshot.
        - The restore of a V1 snapshot no longer fails with ``error restoring consumer``
          if a client creates a consumer at that moment.
        - With ``stream``, the event source ``advisories`` no longer delays an event
          by a minute when its rulebook restarts.
        - 'With ``sync_interval: always`` on nats-server 2.15, restores of small messages
          into one replica were slow or failed with ``restore_dropped``. They now
          send a V1 snapshot.'
        - '``jetstream_backup_info`` and the playbooks ``verify`` and ``assess`` now
          warn of suspect backups.'
        - '``jetstream_kv_restore`` with ``prune`` no longer deletes keys if the backup
          is missing messages.'
        - assess - a restore no longer counts as accepting a later loss of the same
          messages.
        - assess - a saved cluster state that began after the backup's first message
          kept the finding from naming that backup.
        - backup - a server that cannot remove a corrupt revision of a key deletes
          later ones at its next start. Their backup set is now protected.
        - backup - if restored messages are lost again before their next backup, the
          set that they came from is protected.
        - backup_host role - it waits at most an hour for a running backup or another
          run of the role, and each command of its test has a timeout.
        - cluster_loss - no longer report the messages of an interest stream as lost
          if the stream's last message had no consumer, and came within 100 ms of
          its first.
        - history - a partial restore of a queue no longer counts as undoing its loss,
          and compacting a bucket is no purge.
        - history - with many streams, the recovery point of a loss could be too early,
          so that the printed command restored only part of the messages.
        - jetstream_account_backup - a restored stream that the run does not select
          is no longer said to have lost messages. Its entry in ``vanished`` has the
          cause ``restored`` until a run backs it up.
        - jetstream_account_hold - also recreate a stream that is already on hold
          once its server is marked offline.
        - jetstream_account_recover - a rerun creates the consumers that a failed
          run had left out.
        - jetstream_account_restore - a sourcing stream that release 1.2.0 had backed
          up with a site fence could be restored before its origin, and then copied
          all messages again.
        - jetstream_backup_merge - ``format`` also converts backups of the ``nats``
          CLI, and a second run changes nothing instead of failing. The module no
          longer copies such a backup if it is damaged, or has messages that are newer
          than ``before``.
        - jetstream_backup_merge - a run without changes also removes the lock and
          staging directory of a killed run.
        - jetstream_cluster_info - ``consumer_position_lost`` is reported if a server
          starts with an older disk, on which a queue still has its finished jobs.
        - jetstream_cluster_info - a consumer that keeps up with a busy stream no
          longer causes ``consumer_ahead_of_stream``.
        - jetstream_cluster_info - the replicas of an idle consumer are no longer
          reported as behind after a purge, and its position no longer as lost after
          a leader change.
        - jetstream_peer_remove - a stream that is assigned no new replica within
          30 seconds, as in a renamed cluster, is returned in ``degraded`` instead
          of causing a timeout. So ``node_loss`` goes on to restore the unreplicated
          streams.
        - jetstream_peer_remove, jetstream_peer_evacuate - also wait until the new
          replicas of consumers and of empty streams are current.
        - jetstream_stream_backup, jetstream_account_backup - without sets, a run
          fails with ``stream_went_back`` for those newly detected losses too, instead
          of overwriting the last backup.
        - jetstream_stream_restore, jetstream_account_restore - warn with ``replicas_behind``
          if a follower stops while it copies the restored messages, for example because
          it runs out of space. Its leader goes on calling it current for 10 seconds.
        - node_loss, quorum_loss, salvage - restore R1 streams that are older than
          their cluster's name. For a replicated stream that gets no new replica for
          that reason, ``assess`` prints the commands.
        - restore - a stream without replicas can be merged although one of its messages
          is corrupt on the server.
        - restore - after a rollback, a merge could take a key's older value for the
          later one, because it had the higher sequence.
        - restore - after several rollbacks, the backups merge in any order. The merge
          of an older one no longer hides the loss of a newer one's messages from
          retention.
        - restore - an incremental backup whose first message was corrupt on the server
          no longer fails its verification.
        - restore - the merge of a backup from before another merge could duplicate
          the messages that had been renumbered.
        - restore - the warning about a mirror that is ahead of its origin says if
          the server, before 2.12.9, will damage it.
        - restore - through a server of another JetStream domain, the origin of a
          mirror is no longer confused with a local stream of the same name.
        - restore role - if ``restore_streams`` names a stream that was lost before
          the newest backup, the refusal has the command that restores it from the
          older set. It used to suggest a stream with a similar name.
      minor_changes:
        - Conversions to V1, merges of buckets, and the full verification of a bucket
          with many keys are faster.
        - Each key of ``restore_options`` and ``cluster_loss_options`` is now also
          a variable, such as ``restore_until``, ``restore_subjects`` or ``cluster_loss_replicas``.
          Earlier releases ignored these names. A run refuses if a variable and its
          key in the dictionary have different values.
        - On Python 3.15, a module loads only the code that its run uses.
        - Payload filters use the optional library ``google-re2``, which adds Unicode
          classes such as ``\pL``. The role ``backup_host`` and ``execution-environment.yml``
          install it if pip finds a wheel. Expressions with hundreds of repetitions
          require it.
        - Printed commands write lists without JSON, as in ``-e restore_streams=A,B``
          and ``-e 'assess_given_up=APP>ORDERS'``.
        - Repositories work on file systems without symbolic links, hard links, file
          modes or locks, such as SMB shares and NFS without its lock service. Paths
          through ``latest`` name the newest finished set even if that link is missing.
        - Restores, merges and drills of many small messages take about half the time
          on a standalone nats-server 2.15.3 or 2.15.4 if ``numba`` and ``cramjam``
          are installed. They send the snapshot as V1 where that gives the same stream,
          and first restore two small probe streams.
        - Support operators and accounts with the post-quantum keys of nats-server
          2.15.4. A post-quantum user seed is reported as unsupported, not as invalid.
        - The README, the tutorial and the examples use Ansible's settings for shorter
          output. The messages of ``backup_host`` now also appear with ``display_ok_hosts=false``.
        - The RTO of the sizing calculator includes replication, and depends on the
          new options ``--replicas``, ``--message-bytes`` and ``--replication-rate``.
        - The execution environment contains the compiled modules and numba's kernels,
          so a job no longer compiles them.
        - The finding ``consumer_position_lost`` names the backup that has the positions,
          and ``assess`` prints the command that restores them. ``assess_given_up``
          accepts ``ACCOUNT > STREAM > CONSUMER`` for a consumer that was deleted
          or rewound on purpose. The finding no longer reports positions before the
          stream's first message.
        - The manual is rewritten. Its task pages have the procedures, and the page
          on limits has the rare cases.
        - The runbooks work on four accounts at a time, and start a module once for
          all of them. A backup of 200 small accounts takes a tenth of the time. ``assess``,
          ``history`` and off-site copies also read or write four accounts of an object
          store at once.
        - Times can have AM or PM, as ``date -u`` prints them in the United States,
          and systemd's leading day of the week.
        - assess role - if a mirror has messages that its origin has lost and the
          backup lacks, the finding says so, and the commands under next recover them.
        - assess role - the terminal groups the findings by their cause, such as a
          dead server, with what is at risk and one remedy. The JSON report still
          has every finding.
        - assess, history, backup, restore - report a purge, and print the command
          that undoes it, also if a backup has run since. It is a warning (``stream_purged``)
          that fails no run. ``assess_given_up`` accepts it.
        - backup - the result and the report name the streams in which ordinary removal
          can hide a purge (``unproven``).
        - backup role - an entry of ``backup_streams`` such as ``APP>ORDERS`` applies
          to one account.
        - backup_host role - the proxy variables in ``backup_host_environment`` now
          also apply to pip and to the download of nats-server. Add a package index
          that must be reached directly to ``no_proxy``.
        - history - compares the live streams with the newest backups if the servers
          respond, and otherwise says that it has not. The role has the new variables
          ``history_system`` and ``history_accounts``.
        - jetstream_backup_drill - return ``replication_seconds``, the estimated time
          until the streams would be fully replicated in a cluster. The report of
          ``drill`` shows it beside the recovery time.
        - jetstream_cluster_info - ``domain`` is also returned with account credentials.
        - jetstream_cluster_info - new findings ``stream_purged``, ``stream_incomplete``
          and ``loss_unproven``, and the result ``unproven`` for streams in which
          a loss cannot be ruled out. ``purges`` counts what was purged since the
          last backup.
        - jetstream_cluster_info - with account credentials, each stream also has
          its ``config``, ``created`` and message times.
        - jetstream_stream_restore - the backup of a mirror can be merged into its
          origin, or restored under the origin's name. The mirror's consumers are
          then left out.
        - jetstream_stream_restore, jetstream_account_restore - return ``available_at``
          and ``replicated_at``, the times at which a restored stream took messages
          again and was fully replicated. The reports of ``restore`` and ``cluster_loss``
          have them too.
        - jetstream_stream_restore, jetstream_account_restore - stop waiting for replicas
          as soon as the account's storage usage shows that they have all messages.
          An account restore also sends its first streams while it verifies the others.
        - jetstream_stream_restore, jetstream_account_restore - the new option ``reset_consumers``
          returns durable consumers to their backed-up positions, and leaves the stream
          as it is. Check mode counts the messages that each would skip or receive
          again. A reset that makes a work queue or interest stream delete messages
          requires ``allow_data_loss``.
        - quorum_loss, assess - the finding ``meta_single_member`` explains why a
          lone survivor fails its health check, and warns that a restart stops JetStream
          until another server joins. It replaces ``server_unhealthy`` in that state.
        - restore role - ``restore_consumers`` does the same. It stops at its plan
          until ``restore_replace_confirm`` names each queue that would delete messages.
        - runbook roles - advice names runbooks and their variables instead of modules
          and their options.
        - runbook roles - every plan, refusal and failure ends with a next step. If
          no server responds, the run names both choices, a restart and a restore,
          with the age of the newest backup.
      release_summary: Closes the known ways in which a backup could miss messages
        and still pass verification. Restores work in degraded clusters, and every
        refusal names the next step. Take new full backups of busy buckets, and read
        ``docs/upgrading.md`` for the breaking changes.
    fragments:
      - complete-snapshots.yml
      - consumers-and-spares.yml
      - degraded-clusters.yml
      - faster-restores.yml
      - fenced-order.yml
      - fips.yml
      - ignored-input.yml
      - keys-and-survivors.yml
      - many-accounts.yml
      - merge-formats.yml
      - newer-runtimes.yml
      - no-silent-loss.yml
      - one-entry-point.yml
      - one-verdict.yml
      - payload-filters.yml
      - plain-variables.yml
      - quiet-output.yml
      - replication.yml
      - reset-consumers.yml
      - returned-messages.yml
      - shares-and-proxies.yml
      - summary-1.4.0.yml
      - unloadable-streams.yml
    release_date: '2027-01-10'
