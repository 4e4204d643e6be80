---
ancestor: null
releases:
  0.1.0:
    changes:
      release_summary: Backs up, checks and restores streams and whole accounts, in
        the format of the ``nats`` command line. Removes dead servers after it has
        counted the quorum. Has a runbook with a report for each kind of loss, and
        content for AWX.
    fragments:
      - first-release.yml
    modules:
      - description: Back up the JetStream streams of an account.
        name: jetstream_account_backup
        namespace: ''
      - description: Keep publishers off streams whose only copy is lost.
        name: jetstream_account_hold
        namespace: ''
      - description: Restore streams that a cluster has recreated empty.
        name: jetstream_account_recover
        namespace: ''
      - description: Restore the JetStream streams of an account.
        name: jetstream_account_restore
        namespace: ''
      - description: Rehearse the restore of JetStream backups.
        name: jetstream_backup_drill
        namespace: ''
      - description: List and check backups of JetStream streams.
        name: jetstream_backup_info
        namespace: ''
      - description: Remove old sets of an account's backups.
        name: jetstream_backup_prune
        namespace: ''
      - description: Write a page about a repository of JetStream backups.
        name: jetstream_backup_report
        namespace: ''
      - description: Show servers, quorum, streams and risks of a JetStream cluster.
        name: jetstream_cluster_info
        namespace: ''
      - description: Step down the leader of a JetStream group.
        name: jetstream_leader_stepdown
        namespace: ''
      - description: Rescue a JetStream meta group that has lost its quorum.
        name: jetstream_meta_rescue
        namespace: ''
      - description: Move all streams and consumers off a server.
        name: jetstream_peer_evacuate
        namespace: ''
      - description: Remove a server from a JetStream cluster or a stream.
        name: jetstream_peer_remove
        namespace: ''
      - description: Back up streams from the disk of a dead server.
        name: jetstream_salvage
        namespace: ''
      - description: Back up a JetStream stream into a directory.
        name: jetstream_stream_backup
        namespace: ''
      - description: Restore a JetStream stream from a directory.
        name: jetstream_stream_restore
        namespace: ''
    plugins:
      filter:
        - description: Return the connection options of one account.
          name: account
          namespace: null
        - description: Say why a server is not safe to stop.
          name: safe_to_stop
          namespace: null
    release_date: '2026-11-23'
  1.0.0:
    changes:
      major_changes:
        - A replaced stream gets a safety backup, and comes back if its restore fails.
        - Copies in S3, Google, Azure, a directory or a JetStream object store, with
          encryption and locks.
        - Increments and the playbook ``archive`` shorten a loss to seconds. A restore
          can go to any of their moments.
        - Retention rules and pins, hooks, notifications, metrics, event sources and
          an inventory plugin.
        - Runbooks compare streams with the backups and the last picture, and report
          lost messages.
        - Runbooks for a second site, with proven lag, switch, failover and failback.
        - Streams, buckets and consumers as YAML, with export, diff and apply.
      release_summary: Adds increments, copies in object stores, a second site, desired
        state and monitoring. It broke some programs for 0.1.0, so upgrade to 1.1.0
        at once.
      security_fixes:
        - A server can no longer make a module publish on other subjects with the
          user's rights.
        - Messages and reports hide pasted secrets, and escape control characters
          and templates.
        - Names from a server or a file can no longer lead outside of ``path``, and
          links in a backup are not followed.
    fragments:
      - copies-sites-and-state.yml
    modules:
      - description: Make a live account as declared.
        name: jetstream_account_apply
        namespace: ''
      - description: Archive the new messages of an account every few seconds.
        name: jetstream_account_archive
        namespace: ''
      - description: Compare a declared account with a live one or a backup.
        name: jetstream_account_diff
        namespace: ''
      - description: Write a live account as YAML.
        name: jetstream_account_export
        namespace: ''
      - description: Copy sets of backups into an object store.
        name: jetstream_backup_copy
        namespace: ''
      - description: Fetch a set of backups from an object store.
        name: jetstream_backup_fetch
        namespace: ''
      - description: Make full backups from backups with increments.
        name: jetstream_backup_merge
        namespace: ''
      - description: Write figures about JetStream backups for Prometheus.
        name: jetstream_backup_metrics
        namespace: ''
      - description: Pin a set of backups so that it is not removed.
        name: jetstream_backup_pin
        namespace: ''
      - description: Encrypt copies of backups again, for other recipients.
        name: jetstream_backup_rekey
        namespace: ''
      - description: Create, change or delete a durable JetStream consumer.
        name: jetstream_consumer
        namespace: ''
      - description: Show a JetStream account, its streams and its consumers.
        name: jetstream_info
        namespace: ''
      - description: Create, change or delete a key\-value bucket.
        name: jetstream_kv_bucket
        namespace: ''
      - description: Send a report or a finding to a webhook or by mail.
        name: jetstream_notify
        namespace: ''
      - description: Create, change or delete an object bucket.
        name: jetstream_object_bucket
        namespace: ''
      - description: Let a standby site take over from a lost site.
        name: jetstream_site_failover
        namespace: ''
      - description: Prove how far the mirrors of a standby site are behind.
        name: jetstream_site_info
        namespace: ''
      - description: Mirror the streams of another site on this one.
        name: jetstream_site_mirror
        namespace: ''
      - description: Let a returned site rejoin as the standby site.
        name: jetstream_site_rejoin
        namespace: ''
      - description: Switch streams to the standby site without loss.
        name: jetstream_site_switch
        namespace: ''
      - description: Carry the positions of consumers to the standby site.
        name: jetstream_site_sync
        namespace: ''
      - description: Create, change or delete a JetStream stream.
        name: jetstream_stream
        namespace: ''
      - description: Write the files of a runbook.
        name: runbook_write
        namespace: ''
    plugins:
      callback:
        - description: Write a page about each run.
          name: report
          namespace: null
      filter:
        - description: Return the name of an account's directory.
          name: directory
          namespace: null
        - description: Return the message of a failed task.
          name: runbook_failure
          namespace: null
        - description: Refuse a value that is not one of the choices.
          name: survey_choice
          namespace: null
        - description: Return an answer to a controller's survey with one entry per
            line as a list.
          name: survey_list
          namespace: null
        - description: Return an answer to a controller's survey as the text that
            the user typed.
          name: survey_text
          namespace: null
      inventory:
        - description: The servers of a NATS cluster as hosts.
          name: cluster
          namespace: null
    release_date: '2026-12-26'
  1.1.0:
    changes:
      breaking_changes:
        - From 0.1.0 - three cases that lost data are now refused. A replacement needs
          its safety backup (``safety_backup``). A backup does not overwrite that
          of a stream that went back (``force``). A prune keeps the last backup of
          a lost stream (``given_up``).
        - From 1.0.0 - a stream that is gone or went back is a warning of the playbook
          ``backup``. To fail as before, put ``stream_deleted`` and ``stream_went_back``
          into ``backup_critical_warnings``.
        - From 1.0.0 - without ``backup_mode``, the playbook ``backup`` takes full
          backups. An account whose newest set has increments keeps them.
        - Upgrade all hosts that share a repository or a site together. Older versions
          do not read every new file.
      bugfixes:
        - A cluster could be ``ok`` although a server did not list its streams in
          time.
        - A context with ``URL`` in capitals connected to 127.0.0.1.
        - A damaged ``latest-picture.json`` made the repair runbooks fail.
        - A full check with numba could crash under ``MemoryDenyWriteExecute``. It
          now falls back to plain Python there. Elsewhere it uses numba's own cache,
          which costs about 0.6 s and 70 MiB more.
        - A large V2 backup that lacks messages is found suspect.
        - A large message or a long list no longer closes the leafnode that it is
          read through.
        - A look could end at the answer of an empty server, and miscount the meta
          group.
        - A moment between two increments has the rollups, limits, expiry and schedules
          up to that moment.
        - A queue could not be backed up if all its consumers were in memory, or if
          a cluster of 2.15 had refused one of them.
        - A replacement reserves the subjects. An application that created the stream
          meanwhile could lose messages.
        - A replacement with ``safety_backup=false`` was refused if the user may not
          take snapshots.
        - A restore called a stream ``unchanged`` although it lacked messages. Now
          each missing message needs a reason.
        - A restore got no answer if a server kept a copy that the cluster did not
          know. That is now ``stream_left_over``.
        - A restore that failed its verification also fails when it is run again.
        - A restored stream no longer copies messages of its sources twice.
        - A restored work queue drains. It kept finished jobs for a mirror or a source
          that no longer existed.
        - A signal or a lost lock could fail to end a run.
        - 'A space after a comma became part of an entry, so ``exclude: ''B, PAY''``
          did not exclude ``PAY``.'
        - A stream could have an empty leader while another server had its messages,
          and ``backup`` was green. That is now the finding ``stream_copy_ahead``.
        - A time of more than 64 bits in a damaged V2 archive could pass the check
          of its entries, or end it with an unexpected error.
        - Before 2.15, the backup of an empty stream failed with ``verification_failed``
          if a message came during its snapshot.
        - Behind a leafnode, the account and the permissions of its link are no longer
          taken for those of the user now and then.
        - Check mode of a restore foresees that a server has no room for ``max_bytes``.
        - Copies - ``%20`` in a ``file://`` address made a directory of that name.
          It means a space now, unless that directory exists.
        - Copies - a bucket in a cluster with a slow route could not be read.
        - Copies - a new host, a prune or a new key could destroy the last good one.
        - Copies - of two SSH keys in one entry of ``recipients``, only the first
          could open the copies. ``jetstream_backup_rekey`` adds the second.
        - Copies - options win over the environment. Profiles, lock modes and Glacier
          work.
        - Declarations - YAML changed names and texts such as ``true``, ``0`` or ``1.10``.
          A lone ``-`` or an unquoted ``>`` made a wrong subject.
        - Declarations - a directory's ``.json`` and ``.YML`` files were left out
          without a word. They count now, and a warning names other files.
        - Desired state - a change of a consumer that loses messages needs ``allow_data_loss``.
          A rename loses none.
        - Desired state - a change of replicas waits for their data.
        - Desired state - a consumer of a sealed stream with counters can be created
          again. With schedules or delete markers, the plan refuses it.
        - Desired state - what a restore wrote, a limit of the account and an ended
          pause are no drift. Sealing works.
        - Jobs failed in AWX, and the execution environment could not copy.
        - Messages whose ``Nats-TTL`` is ``never`` survive the restore of a V1 archive.
        - Modules failed if their only address refused connections for a moment. They
          now try for ``connect_timeout`` seconds.
        - Names that YAML reads as a truth value or a fraction were changed silently,
          as was an empty entry of ``subjects``. They are now refused.
        - README - it says how to install from a checkout, a tarball and a git URL,
          and its links are relative. The collection is not on Galaxy.
        - Reports lacked the warnings of modules that a runbook calls for each account.
        - Restores keep the messages that a consumer gave up, and the start of a consumer
          that began in the middle of its stream.
        - Sealed streams with schedules or counters can be restored. In a cluster
          they stay unsealed, with a warning.
        - Sites - buckets no longer count as diverged, and deleted messages no longer
          come back.
        - Sites - mirrors lost open jobs of queues. Run ``site_setup`` once.
        - Sites - on 2.12, a promotion warns that an interest stream keeps messages
          that no consumer takes.
        - Sites - the fence stops consumers and schedules, sources keep their positions,
          and the status names streams without a mirror.
        - Sites and ``lock=kv`` - in a cluster, the first write to a new bucket could
          fail with ``Nothing answers``.
        - TLS could fail on nats-py < 2.10.
        - The name of a stream with brackets, such as ``T[1]``, selected another stream.
          An exact name now wins over a glob.
        - The playbook ``restore`` does not replace a stream that changes after its
          plan.
        - The playbooks ignored ``natsops_hosts`` in the inventory, and ran on localhost.
        - The replicas of a restored mirror in memory could stay empty.
        - The report of a restore could hide a second loss of the same stream from
          ``assess``, until the next backup or picture.
        - The role ``state`` could give an account the declarations of other accounts,
          if it had no file ``<account>.yml``.
        - With one of three servers down, the command that ``assess`` printed ended
          in a refusal.
        - '``max_bytes: 500.000`` meant 500 bytes. It is now refused. A number as
          a name in a role''s list made the runbook crash.'
        - assess - before the first backup it says that there are no backups yet,
          and not that a path is no directory.
        - controller_content - ``controller_content_image`` and ``controller_content_project_url``
          must be set. Their defaults named places that nobody owns.
        - evacuate - a second run could move streams onto a server that was called
          safe to stop, without a word.
        - jetstream_notify - of addresses with semicolons between them, only the first
          got the mail.
        - jetstream_peer_remove - an old ``last_picture`` hid a stream that had moved
          to the dead server since.
        - jetstream_salvage - consumers with several replicas came back with one.
        - jetstream_site_switch - it can write to the bucket of the other site through
          the link.
        - node_loss - it ended green although a second server had died during the
          run, and had stopped a stream.
        - quorum_loss - empty servers with too few routes could form a cluster without
          the survivor, in a green run.
        - reports - the headings of columns with numbers stand over their numbers.
        - runbooks - a log names a wait once, and sentences have the right plural
          and leave out counts of nothing.
        - runbooks - a long line on the terminal keeps its remedy, commands that do
          not fit are counted, and ``$G`` is explained.
      deprecated_features:
        - From 2.0.0 on, a large result has ``result_file`` and ``omitted`` only if
          the task names a file.
        - The filters ``answer``, ``answers``, ``one_of``, ``failure``, ``accounts``,
          ``connection``, ``report``, ``report_lines`` and ``report_markdown`` will
          be removed in 2.0.0.
        - The playbooks ``account_backup`` and ``account_restore`` will be removed
          in 2.0.0. Use ``backup`` and ``restore``.
      known_issues:
        - Before nats-server 2.15, a stream with sources and one replica can skip
          messages while it is evacuated.
      minor_changes:
        - A file of declarations may have several documents.
        - A host without a disk backs up straight into a place. Restores fetch stream
          by stream.
        - A result of more than 1 MB is whole again, unless ``result_file`` names
          a path.
        - A runbook names each variable with its prefix that it does not know. If
          the name is a near miss, it refuses before it changes data.
        - A warning names each entry of ``streams`` or ``exclude`` that matches nothing,
          a number in ``until`` that looks like a date, and ``m`` for months.
        - Backups and restores can use the system account, to find stray copies. The
          role ``restore`` also takes a directory without sets.
        - Before nats-server 2.15, a stream in memory can be replaced again.
        - Declarations, contexts, credentials, certificates and keys may be in UTF-16,
          or indented. A refusal names the line, the cause and the remedy.
        - Every option and variable in seconds also takes a duration such as ``26h``.
          Durations take ``min`` and ``mo``, and words such as ``7 days``.
        - Every option that takes a moment takes the same forms, among them ``2026-12-26
          01:55:35 UTC`` as reports print it.
        - Every stored format has a version. A file of a newer version is refused,
          and left alone.
        - Findings, vanished streams and the results of ``jetstream_account_recover``
          have ``on_conflict``, the value that their restore needs.
        - Reports say if a set needs a merge. Metrics count lost streams.
        - Results and files have ``started``, ``finished`` and ``set_finished`` again,
          beside the names with ``_at``.
        - The commands that the runbooks print after a loss merge the backup if the
          stream has newer messages. They replaced it before.
        - The role ``cluster_loss`` has ``cluster_loss_safety_path``, for the safety
          backups of a merge.
        - The roles ``restore`` and ``cluster_loss`` take ``merge`` for a conflict,
          and the options ``redeliver`` and ``allow_data_loss``.
        - The runbooks work on a StatefulSet of Kubernetes, with ``jetstream_kubernetes``.
        - With ``-v``, a runbook shows each module call of its plan. The README of
          each role lists its steps.
        - evacuate - it takes several servers, as ``jetstream_peer_evacuate`` does
          with ``peers``. It needs no spare server.
        - jetstream_account_archive - each interval keeps the order of a consistent
          backup. The warning ``not_consistent`` says if the last one could not.
        - jetstream_account_backup - with ``consistent``, a restore loses no work
          between the streams of an account, and publishers are not paused. The runbook
          ``backup`` has ``backup_consistent``. The result, the set and jetstream_backup_info
          say whether a set is ``consistent``.
        - jetstream_account_restore, jetstream_site_sync - a skipped stream can have
          a ``cause``, a word for playbooks to test.
        - 'jetstream_stream_restore, jetstream_account_restore - ``on_conflict: merge``
          gets back the messages that a stream lost, and keeps those that came since,
          also if the stream was created again. ``redeliver`` and ``allow_data_loss``
          are its options.'
        - node_loss - ``node_loss_accept_no_spare=false`` refuses a removal again
          if no server can take the copies.
        - node_loss - it uses the last picture of ``assess`` by default.
        - node_loss - restores what a server has lost that is back with an empty disk.
      release_summary: Runs the playbooks of 0.1.0 and 1.0.0, and opens all that they
        stored. ``docs/upgrading.md`` has what to check before you upgrade.
      security_fixes:
        - Export - a template in a description ran on the controller if a playbook
          loaded the file as variables. It has the tag ``!unsafe`` now. Export again.
    fragments:
      - causes-and-calls.yml
      - compatibility.yml
      - consistent-backups.yml
      - dead-server.yml
      - declared-consumers.yml
      - eager-applications.yml
      - empty-servers.yml
      - first_steps.yml
      - links-and-room.yml
      - merge-runbooks.yml
      - missing-messages.yml
      - places.yml
      - promotions.yml
      - reconnects.yml
      - report-warnings.yml
      - safety-backup.yml
      - saved-files.yml
      - several-servers.yml
      - stray-copies.yml
      - typed-values.yml
      - undo.yml
      - unlisted-streams.yml
      - whole-streams.yml
    modules:
      - description: Put keys of a key\-value bucket back to their values in a backup,
          or at a moment.
        name: jetstream_kv_restore
        namespace: ''
    objects:
      role:
        - description: Give servers new disks, one after the other.
          name: replace_disks
          namespace: null
        - description: Take servers out of a cluster for good.
          name: scale_down
          namespace: null
    release_date: '2026-12-29'
