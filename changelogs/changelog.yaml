---
ancestor: null
releases:
  1.0.0:
    changes:
      breaking_changes:
        - The error words C(refused) and C(cluster_error) are gone. Every failure
          had a word of its own, so they never fired.
        - all modules, filters, reports and files - ``started`` and ``finished`` are
          called ``started_at`` and ``finished_at``, and ``set_finished`` is ``set_finished_at``.
          ansible-core 2.21 reserves the old names, dropped the times and warned with
          every task. Backups that were made before are still read.
        - filters - ``answer``, ``answers`` and ``one_of`` are now ``survey_text``,
          ``survey_list`` and ``survey_choice``.
        - filters - ``failure`` is internal, and is now ``runbook_failure``. ``prepare``,
          ``decide``, ``restored``, ``accounts``, ``connection``, ``conclude``, ``summarize``,
          ``report``, ``report_lines`` and ``report_markdown`` are gone.
        - playbooks - ``account_backup`` and ``account_restore`` are gone. ``backup``
          and ``restore`` do their work, also for one account without any configuration,
          as in ``ansible-playbook natsops.jetstream.backup -e backup_path=/var/backups/nats``.
        - role ``node_loss`` - the variable ``node_loss_accept_no_spare`` is gone.
          A server is removed also where no other takes its copies. The removal is
          what lets a new server take them; a new server alone heals nothing.
      bugfixes:
        - A consumer was missing after a restore or a promotion, if the request that
          creates it was lost.
        - A file or directory that the system refuses is a sentence with the path,
          the reason and the remedy (``file_refused``), not a traceback.
        - A full disk for temporary files is named as the cause.
        - A restore gives the warning ``duplicates_possible`` also if the stream had
          removed recent messages. Servers forget their ids.
        - A restore that replaces a stream waits and tries again if the server has
          not yet deleted the files of the old stream. This happened on nats-server
          2.15 with slow disks.
        - A restore to an earlier moment moved a consumer back that waited for an
          ``opt_start_seq`` beyond the end of its stream.
        - A restore warns if a sourcing stream may have lost its position while its
          origin was gone.
        - A restored interest stream keeps what consumers without acknowledgements
          have received, until its server restarts. The warning ``restart_needed``
          says so.
        - A sealed stream with schedules or counters could not be restored. In a cluster,
          which cannot seal it, it stays unsealed.
        - A second restore was a conflict if a consumer in memory had given up messages.
        - A stream whose servers are all offline counts as missing. The server lists
          it with 0 messages, and the modules took that for true.
        - A stream with ``max_ack_pending`` in its ``consumer_limits`` got a full
          backup in place of each increment.
        - Advice for a job template says that the entries of a list need a line each.
        - Before 2.15, a restore did not warn if an origin went back behind a sourcing
          stream that had dropped its copies.
        - Before nats-server 2.15, a restored interest stream could copy a message
          of its source a second time, without a warning.
        - Before nats-server 2.15, the backup of a work queue or an interest stream
          failed if all its consumers were in memory.
        - From nats-server 2.14 on, a restored stream copied its last messages twice
          if its source has a ``consumer`` of the user.
        - In a cluster of 2.15, a work queue that had refused a consumer could not
          be backed up.
        - In a cluster, a copy that was replaced together with its work queue could
          copy the jobs of that queue a second time.
        - Incremental backups - a full backup follows when a deleted message is there
          again after a crash of its server, when an earlier increment was damaged,
          and when a clock went back.
        - Incremental backups - a full backup follows when a merge or a full check
          finds damage. Increments no longer go on behind it.
        - Modules that use the credentials of an account failed with ``protocol_error``
          some minutes after the only server of a consumer had died. The server then
          lists the consumer without its name. It now counts as missing.
        - Restore - a mirror whose origin takes larger messages by now is restored
          with the origin's ``max_msg_size``. What a server does not take back after
          a restore is named in ``relaxed``, where the run failed and left its mark
          in the stream's metadata.
        - Restores - a stream no longer counts as different because its server named
          a first message that was deleted.
        - Restores ended while replicas were still empty, because their leader called
          them current. They now wait 5.5 seconds first.
        - Restores of a moment between a full backup and its first increment keep
          the last sequence of a stream whose messages are all deleted.
        - Role ``evacuate`` - the sentence that says why a server is not safe to stop
          is the last word; a bare "Unknown error" stood there.
        - Roles ``node_loss``, ``evacuate``, ``salvage`` and ``assess`` - where the
          quorum is lost they say only that, with the command for ``quorum_loss``
          and its dead servers. ``evacuate`` gave the dangerous advice to add a server.
        - Roles restore and cluster_loss - A moment also works from an object store
          that has only later sets.
        - Servers whose answers took more than a second looked dead. Now the modules
          learn from late answers, and wait longer.
        - Sets say that a stream was current when the run began, not when it ended.
        - Streams with several replicas could not be restored or created if the servers
          advertise one address, as behind a load balancer. The modules now count
          the servers that answer.
        - The replicas of a restored mirror in memory could stay empty for good, if
          its backup was empty and its origin had moved on.
        - The runbooks for lost servers did not compare the streams with backups that
          have no sets. They said that there is no backup.
        - What a killed check left beside a backup no longer keeps the next backup
          from its directory.
        - With ``lock=kv``, assess missed a backup of the bucket of the locks, and
          cluster_loss failed because of it.
        - action plugins with live progress - a playbook that is interrupted while
          a progress line is drawn ends. It could hang for ever.
        - all modules - a Python older than 3.9 on the target ends with one sentence
          and the error ``python_too_old``, where it was a traceback.
        - all modules - a large message or a long list that is read through a leafnode
          no longer closes it. What cannot be read safely is named as unproven, or
          fails with ``answer_too_large``. Through a leafnode, a large work queue
          or interest stream without a small ``max_msg_size`` gets full backups instead
          of increments.
        - all modules - a server that announces a negative ``max_payload`` gives ``protocol_error``.
        - all modules - connections that cannot be opened name the cause and the remedy.
          These were a traceback or a riddle before - ``wss://`` with an unknown authority,
          a server that wants ``tls_first``, an expired user JWT (with its date),
          credentials for other networks, hours or kinds of connections, a port for
          WebSockets, leaf nodes or monitoring, a certificate that has expired or
          is for another name, files of another kind.
        - all modules - contexts of the ``nats`` command line are found where it looks,
          in ``XDG_CONFIG_HOME`` or in the home directory of the user database. The
          modules looked in ``HOME``, which can be another one after ``sudo`` or ``become``.
        - all modules - files with a byte order mark (credentials, nkeys, contexts)
          are read.
        - all modules - the payload limit of an account or a user (``payload`` in
          its JWT) is known. Restores in such an account ended with ``connection_lost``.
        - all modules that list streams - if somebody deletes streams while an account
          with more than 256 streams is listed, no other stream is missing in the
          list. Such a stream was not backed up, was called lost, and ``prune`` removed
          its backup.
        - all roles - a variable that is given as ``-e name=value`` has the type of
          its option. ``site_failback_switch=false`` switched the streams back, and
          a list was read letter by letter.
        - assess - a loss that a restore or ``assess_given_up`` has accepted stays
          accepted in later runs.
        - assess - a picture that was saved while the repository was not mounted no
          longer hides a loss from later runs.
        - assess - an account that is given by its id, or has a directory of another
          name, no longer counts as one without backups.
        - assess - it keeps the last healthy picture while a server has its JetStream
          off, or does not list its streams.
        - assess - with a damaged last picture it says so, and still asks the accounts.
        - assess role - it now reports ``sets_stopped``, ``set_shrank`` and ``sets_unverified``.
          With ``assess_system`` set, its look at the older sets always failed, and
          it did not say so. A look that fails is now a warning.
        - assess, cluster_loss - they compare the streams with backups in an object
          store.
        - backup - a set of several hosts is not complete if the backup failed on
          one of them.
        - backup and restore modules - a JetStream API that is imported from another
          account is named within seconds (``api_imported``), where a run stalled
          for 30 seconds and asked to be repeated.
        - backup and restore modules - the consumers that other streams have for their
          sources do not count as differences.
        - backup modules - the sentence says that the number of messages is the server's.
          A large V2 backup that is too short for its messages is counted, and is
          suspect if some are missing.
        - backup, restore, drill, prune, report, hold and recover modules - a path
          that is a level too high or too low, or misspelt, names the right directory.
          An account is not backed up into a repository of accounts, nor into a set
          that is finished.
        - cluster_loss role - tags of a placement count as they do for a server. A
          tag in capital letters, or one such as ``!slow``, made the role refuse a
          cluster that fits.
        - jetstream_account_apply - After a killed run, ``prune`` counted its trial
          stream, and refused the same confirmation.
        - jetstream_account_apply - ``prune`` no longer counts the bucket ``natsops-site``
          as undeclared.
        - jetstream_account_archive - If an interval found nothing new after an ordinary
          backup, the next one removed older sets.
        - jetstream_account_archive - it also notes a stream that goes back between
          the list of streams and its transfer.
        - jetstream_account_archive - it goes on after a full disk, and SIGTERM ends
          it also while another run has the lock.
        - jetstream_account_archive - it no longer removes a set while it is copied
          to another place or restored by its path. A path in a removed set leads
          to the later set that has all its moments.
        - jetstream_account_backup - ``lock=kv`` works in an account that demands
          ``max_bytes``, or that has no room for three replicas.
        - jetstream_account_backup - a directory ``latest``, which a copy with links
          followed leaves, is moved aside with a warning, where every later backup
          failed. A set of which only the file is left is warned of, and jetstream_backup_prune
          removes it.
        - jetstream_account_backup - a stream that somebody deletes during the backup
          is ``skipped``. The whole run failed before.
        - jetstream_account_backup - check mode shows live progress while it compares
          large backups.
        - jetstream_account_backup - the run no longer waits for ever if the disk
          fails in the last step of a backup.
        - jetstream_account_backup - with ``lock=kv``, hosts that share the streams
          no longer lock each other out.
        - jetstream_account_backup - with ``prune``, an account without streams no
          longer loses all its backups. An account also looks empty after a disaster.
          The module now fails with ``account_emptied``, unless ``allow_empty`` is
          set.
        - jetstream_account_backup - with ``sets`` and ``on_error=stop``, the new
          set also has the earlier backups of the streams that the run did not reach.
        - jetstream_account_backup - with ``verify=full``, the data file of each stream
          stayed open. A backup of about a thousand streams then failed with too many
          open files.
        - jetstream_account_backup - without ``sets``, the module refuses a directory
          with backups of another account (``path_other_account``). With ``prune``
          and the wrong credentials, it deleted these backups.
        - jetstream_account_backup, jetstream_stream_backup - a stream whose backup
          did not come back whole in its last drill is transferred again, also if
          the stream has not changed.
        - jetstream_account_backup, role ``backup`` - a stream that no longer has
          messages of its last backup is reported (``stream_went_back``), also if
          it exists again. The last set that has them is kept until they are restored,
          or until ``given_up`` confirms the loss. In time, retention could remove
          that set.
        - jetstream_account_hold - It looks at a stream again after the trial. Before,
          it could overwrite the record of another run, or delete a stream whose server
          had just come back.
        - jetstream_account_hold - It said that there is no stream to hold, if it
          could not hold any.
        - jetstream_account_hold - a stream is deleted only after it is proven that
          a new one can be created; otherwise it is left, with the reason. Check mode
          names every deletion.
        - jetstream_account_hold - what is deleted or changed is noted on disk before
          it is done.
        - jetstream_account_recover - After a run that was killed during a restore,
          every later run called the stream unreachable.
        - jetstream_account_recover - Check mode answers at once. It no longer waits
          for streams without a leader.
        - jetstream_account_recover - If a run ended after it deleted a stream that
          was not held, the next run ended well without its messages.
        - jetstream_account_recover - With ``placement``, a run that ended just before
          it deleted a stream blocked all later runs.
        - jetstream_account_recover - in an account with more than 1024 streams, waits
          until the old stream is really deleted.
        - jetstream_account_recover - restores all that was noted, also streams that
          are gone, from the backup of that time, and fails until it has. A stream
          whose restore failed does not get its subjects back.
        - jetstream_account_recover - says why no server answers for a stream.
        - jetstream_account_restore - a restore fails that restored nothing because
          no selected stream has a backup that can be used (``nothing_restored``),
          also for a stream that is asked for by its name. A selection that takes
          no message is refused (``nothing_selected``).
        - jetstream_account_restore - what copied from an origin that goes back goes
          back with it (``replace``) or is a conflict (``fail``). It was ``unchanged``
          and kept messages that its origin has no more.
        - jetstream_account_restore, jetstream_backup_merge - A moment between a full
          backup and its first increment got a later configuration and later consumers.
        - jetstream_account_restore, jetstream_backup_merge - ``before`` took an old
          backup of a quiet stream, or none, after an archive had removed its sets.
        - jetstream_backup_copy - pins at a place survive a new host and a timeout.
        - jetstream_backup_drill - a message whose time to live has run out is not
          a difference.
        - jetstream_backup_drill - the first block of messages of a V2 archive is
          compared byte by byte.
        - jetstream_backup_drill, jetstream_backup_info - the result of a drill or
          a full check is saved in every set that shares the backup. The next run
          of jetstream_account_backup also replaces a backup whose damage was found
          in an older set.
        - jetstream_backup_drill, jetstream_salvage - A run that was killed while
          it removed its private server left the store for good.
        - jetstream_backup_fetch - After a killed run, the link ``latest`` could be
          missing for good.
        - jetstream_backup_fetch - ``size`` was that of the directory entry, not that
          of the streams.
        - jetstream_backup_fetch - a run that goes on asks only for the room that
          it lacks. Damaged encrypted data is named as such.
        - jetstream_backup_fetch - an encrypted object that was cut or changed is
          reported as a damaged backup.
        - jetstream_backup_info - The time grew with the square of the number of streams.
        - jetstream_backup_info - a directory without backups, and a set that has
          lost some, are not valid.
        - jetstream_backup_info - the empty directory that the command line leaves
          for a stream in memory does not make the whole invalid, since a restore
          passes it over. One that a set's file lists as a backup is an error, and
          a restore fails for it.
        - jetstream_backup_merge - an interrupted run leaves no backup that lacks
          messages.
        - jetstream_backup_metrics - It fails with ``locked`` after 30 s, instead
          of waiting for ever for a run that is stopped.
        - jetstream_backup_prune - at a place, files of other people stay, and so
          do sets that were locked after their copy.
        - jetstream_backup_prune - keeps a set that another run reads.
        - jetstream_backup_prune - keeps sets that a held stream is yet to be restored
          from.
        - jetstream_cluster_info - A server without a cluster was said to lead none
          of its consumers.
        - jetstream_cluster_info - Finds the loss of a stream that came back empty
          and was backed up after that. An older set of the same stream in ``backups``
          proves it.
        - jetstream_cluster_info - ``simulation.safe`` is false, and ``simulation.unproven``
          says why, where a lost server does not list what it holds.
        - jetstream_cluster_info - a new server gets no copy of a stream before the
          dead server is removed; the remedies say so.
        - jetstream_cluster_info - a server that lists only some of its accounts in
          time is not taken for one that lists all.
        - jetstream_cluster_info - a stream whose only copy is on a dead server is
          no longer said to be on a server without JetStream.
        - jetstream_cluster_info - advice about copies that are behind, groups without
          a leader and JetStream that went off names the full disk or limit where
          that is the cause. It said to wait, or to restart the server, which does
          not start while its disk is full.
        - jetstream_cluster_info - the credentials of an account give the finding
          ``only_one_account_seen``, where the empty list of findings looked like
          a healthy cluster.
        - jetstream_cluster_info - the remedy for a dead server says that it has to
          return under its old name. Under a new name it deletes what its disk has.
        - jetstream_cluster_info - the remedy of ``stream_ghost_peer`` and ``consumer_ghost_peer``
          names the server that has missed the removal, where there is one.
        - jetstream_cluster_info - with an account's credentials each entry of ``streams``
          names its account, so that ``assess`` can use it.
        - jetstream_cluster_info finds ``membership_change_pending`` while the quorum
          is lost, which is when such a change stays. It no longer finds it on nats-server
          2.10 and 2.11, which do not tell of such changes.
        - jetstream_cluster_info, jetstream_peer_evacuate, jetstream_peer_remove -
          an earlier picture (``last_picture``) in which a server was already silent
          proves nothing about what it holds. It was taken as proof that it held nothing.
        - jetstream_cluster_info, jetstream_peer_remove - an account that cannot list
          its streams no longer ends the look. It is named in ``missing``, and its
          streams count as unknown. Without a meta leader the accounts are not asked,
          which took 28 s to fail.
        - jetstream_cluster_info, jetstream_peer_remove - in the middle of an upgrade
          to 2.15, a stream that an older server leads gets no new replica. The advice
          was to add a server, or to delete what is named. Now the older server is
          named, and the step-down that heals the stream. ``jetstream_peer_remove``
          no longer waits for such streams.
        - jetstream_cluster_info, jetstream_peer_remove - with several dead servers,
          ``last_picture`` tells which of them had a stream. A stream with a backup
          was counted for each of them.
        - jetstream_cluster_info, jetstream_peer_remove, jetstream_peer_evacuate -
          where no server can take a copy, each server is named with its own reason.
          Servers that fit were listed as well.
        - jetstream_cluster_info, jetstream_peer_remove, jetstream_peer_evacuate and
          jetstream_meta_rescue find a server name that is used in two clusters of
          a super-cluster through the server that was started by mistake as well.
          Only its own cluster answered there, and the live servers of the other one
          counted as dead.
        - jetstream_cluster_info, jetstream_peer_remove, jetstream_peer_evacuate,
          jetstream_meta_rescue - while the meta group has no quorum, nothing advises
          to add a server or to change anything else first. A server with a new name
          can then elect a second, empty cluster.
        - jetstream_cluster_info, jetstream_peer_remove, jetstream_peer_evacuate,
          jetstream_meta_rescue, jetstream_leader_stepdown - two live servers with
          one name are seen through every server. Through one of the two, the other
          was not seen, and the change was made.
        - jetstream_cluster_info, role ``assess`` - a stream that its account lists
          and no server has is the critical finding ``stream_missing``, also in a
          healthy cluster without backups or an earlier picture. After the removal
          of its last server the status was ``ok``. The accounts are now asked in
          healthy clusters too.
        - jetstream_cluster_info, role ``assess`` - in operator mode, the first look
          at an account that nobody had used yet said that its credentials belong
          to another account.
        - jetstream_peer_evacuate - a stream that lacks a copy already can be moved.
          It was refused (``no_suitable_peers``) although a server fitted.
        - jetstream_peer_evacuate - before nats-server 2.15 no second copy is begun
          while the disk of the server is full. On 2.10 the empty copy became the
          leader after the restart, and the messages were gone.
        - jetstream_peer_evacuate - ends if a dead server comes back during its evacuation.
          It waited for its whole ``wait_timeout``.
        - jetstream_peer_evacuate - success means that each stream ends on another
          server where it ended before, and that its consumers are as far. One live
          copy was enough before, whatever it held.
        - jetstream_peer_evacuate - the wait ends well only when everything that had
          a copy on the server is seen on other servers. A server whose JetStream
          went off was called empty (``left`` 0). ``unproven`` names what is not seen;
          ``left`` counts what a silent server was last known to hold.
        - jetstream_peer_evacuate - with ``only_copies`` on 2.15, waits for consumers
          that follow their stream. It gave them a number of replicas of their own,
          and failed for work queues.
        - jetstream_peer_remove - in a super-cluster it warns where a frozen server
          cannot be told from a dead one.
        - jetstream_peer_remove - with ``require_spare``, the refusal says when a
          stream is stopped already and the removal is the cure.
        - jetstream_salvage - It called the right key wrong if an encrypted store
          had a stream with several replicas.
        - jetstream_salvage - check mode says of a stream that is saved already that
          it is unchanged.
        - jetstream_salvage - check mode takes an account with a ``/`` in its name.
        - jetstream_site_failover - notices an origin that was created again or restored,
          and counts its messages as lost.
        - jetstream_site_failover - the remedy for a lost quorum is also named if
          the quorum goes during the run.
        - jetstream_site_failover - waits for all messages that the origin took until
          its fence stood.
        - jetstream_site_failover - warns if the user may not read the messages of
          the origin, and then does not say that nothing is lost.
        - jetstream_site_failover, jetstream_site_rejoin - if one fence fails, the
          origins of promoted streams stay fenced.
        - jetstream_site_rejoin - An error of a server ended in a ``TypeError``.
        - jetstream_site_rejoin - after a killed run, reports the right number of
          messages that only the returned site had. It was too high for a stream with
          gaps, and too low for one that was created again.
        - jetstream_site_rejoin - finishes a killed run, and names the backup with
          the messages that only the returned site had.
        - jetstream_site_rejoin - leaves a stream alone that the other site has taken
          back. A second run of a broken ``site_failback`` made the live stream a
          mirror of the old one.
        - jetstream_site_switch - If the answer to a promotion was lost, both sites
          took messages. Now the origin stays fenced.
        - jetstream_site_switch - it can write to the bucket of the other site through
          the link.
        - jetstream_site_sync, jetstream_site_failover - a consumer that does not
          answer keeps its last known position. ``jetstream_site_switch`` refuses
          to go on without it.
        - jetstream_stream - If the answer to the deletion was lost with ``recreate``,
          the next run created an empty stream. Now it restores the backup.
        - jetstream_stream, jetstream_account_apply - refuse to give a fenced stream
          its subjects back, and to end a mirror of another site by ``purge_unset``.
          Both sites took messages after that. The error is ``stream_on_other_site``.
        - jetstream_stream_backup, jetstream_account_backup - a stream that is held
          and empty is no new backup in the place of its last one (``stream_held``).
        - jetstream_stream_backup, jetstream_account_backup - check mode with ``verify=full``
          writes nothing beside a backup.
        - jetstream_stream_restore, jetstream_account_restore - ``replace`` gives
          a work queue or an interest stream the messages of its backup. Without ``replace``,
          the warning ``messages_gone`` says how many are missing.
        - jetstream_stream_restore, jetstream_account_restore - a restore of a large
          V2 archive that lacks messages does not fail with ``verification_failed``
          any more.
        - jetstream_stream_restore, jetstream_account_restore - a restore that failed
          its verification also fails when it is run again.
        - jetstream_stream_restore, jetstream_account_restore - a second run on servers
          before 2.14 does not take consumers that the first one made from the manifest
          for different any more.
        - jetstream_stream_restore, jetstream_account_restore - a stream that lacks
          messages of its backup is ``unchanged`` only if each of them has a reason
          that can be shown. A purged stream with ``max_age``, ``allow_msg_ttl`` or
          schedules is now a conflict that names the sequences, and ``replace`` restores
          it.
        - node_loss - The report called a host unreachable if its service had another
          name, or if an init script stopped it.
        - node_loss role - the plan names a lost consumer also if another account
          loses a stream with the name of its stream.
        - node_loss, quorum_loss - ``node_loss_wait_return`` and ``quorum_loss_wait_leader``
          work if they come from ``-e name=60``.
        - node_loss, quorum_loss, cluster_loss, evacuate, salvage - A run does not
          end green while an account lists a stream that no server has.
        - node_loss, quorum_loss, salvage - streams of accounts in operator mode are
          found in their backups; the plan said "NO BACKUP" about them.
        - playbooks - ``natsops_hosts`` that matches no host of the inventory is refused.
          The run ended green with nothing done.
        - progress - it is shown also if ``progress_file`` has ``~`` or a variable
          in it.
        - quorum_loss - A run that continues an earlier one renews the rescue first.
          The servers end a rescue after 5 minutes, and the removals failed after
          that.
        - quorum_loss - Before nats-server 2.15, the runbook failed if a survivor
          had an entry in ``quorum_loss_commands``.
        - quorum_loss - on lines before 2.15 servers with empty disks are started
          only when the survivors have the meta group's changes in a snapshot, and
          up to 2.11 one at a time. Started earlier, two of them could elect one of
          themselves, and a stream of the last minute came back without its messages.
        - restore - The plan counts the messages of the chosen moment, not those of
          the whole backup.
        - restore - The runbook uses the environment variable ``NATSOPS_SAFETY_PATH``
          if ``restore_safety_path`` is not set.
        - restore - a run with nothing to do speaks only of the streams that it compared.
        - restore - the playbook does not replace a stream that changes after its
          plan. It names queues that lack messages.
        - restore modules - A difference in the configuration says ``not set`` instead
          of ``None``.
        - restore modules - A stream gets its subjects only at the end of its restore.
          Before, publishers could write into what a broken restore left, and the
          module then deleted these acknowledged messages with it.
        - restore modules - a backup of a newer release line no longer brings deleted
          messages back on an older one, which cannot read its index.
        - restore modules - a connection that was closed for the size of a message
          says so.
        - restore modules - a restore with live publishers ended with ``verification_failed``
          although all messages were back. The content is compared up to the backup's
          last sequence. One table says what a configuration may move (expiry, limits,
          roll-ups, markers, schedules, consumption, copies), and each message that
          is missing needs a reason of its own.
        - 'restore modules - a server that stopped to read for another restore of
          the stream (``io: read/write on closed pipe``, 10062) is waited for once,
          then the other restore is named.'
        - restore modules - a stream that keeps messages by interest gets its retention
          back last. A server that had the messages before it had all the consumers
          dropped those for the missing ones, in a cluster of 2.14 now and then on
          a replica, and on a single 2.14 always where another stream sources from
          it.
        - restore modules - a stream that lost its end and was written to since, with
          as many messages as the backup has, is a difference.
        - restore modules - accounts with tiers are counted by tier. A restore into
          an R3 tier was refused although there was room.
        - restore modules - check mode foresees that a single server has no room for
          ``max_bytes``, also for new streams and for several together. In a cluster
          it warns with ``room_unproven``.
        - restore modules - fields with a value that says nothing (Go's zero time,
          zero durations, empty lists, ``false``) do not count as features that an
          older server lacks.
        - restore modules - live streams that had copied more from an origin than
          its backup has waited for sequences that belong to other messages by now.
          On 2.15 a sourcing stream goes on behind the backup's last message. All
          others are named, with what to do.
        - restore modules - the rights for all of a restore are known before anything
          is touched, and in check mode. A user who might delete and create streams,
          but not restore them, lost the stream that was to be replaced.
        - restore modules - with ``on_conflict=replace``, a stream was deleted although
          the server then refused its successor for a limit of the account, the server,
          or a consumer.
        - restore role - the last sentence counts only the messages of the streams
          that were restored.
        - restores - a consumer that started in the middle of its stream keeps that
          start, also before its first acknowledgement, and if that start is beyond
          the end of the stream.
        - restores - a stream that has lost the last message it copied from a source
          does not copy it again. Backups record the positions of sources. The warning
          ``position_unproven`` names what a backup does not say.
        - restores leave out the consumer of a mirror or a sourcing stream that does
          not exist, so that a restored work queue drains. Jobs that were finished,
          and waited only for that consumer, go.
        - restores of a V1 archive keep messages whose ``Nats-TTL`` is ``never`` in
          a stream with ``max_age``.
        - restores, merges and ``recreate`` keep the messages that a consumer of a
          work queue or an interest stream gave up. Increments and the backups of
          a 2.15 cluster lost them.
        - restores, merges and drills of a moment between two increments apply rollups,
          limits, expiry and schedules up to that moment. No limit removes a message
          that was certainly there.
        - role ``assess`` - a backup that did not come back whole in its last drill
          is a critical finding (``backup_damaged``). Before, ``assess`` called it
          whole.
        - role ``assess`` - a loss that came after a restore is found also where the
          report of the restore is newer than the last picture.
        - role ``assess`` - a server that runs JetStream without being a member, and
          a missing meta leader, no longer lead to a playbook that refuses to act
          on them.
        - role ``cluster_loss`` - streams that are alive are not reported as lost.
        - role ``node_loss`` - a backup is found in every set, also of streams without
          subjects, before the plan says that there is none.
        - role ``node_loss`` - a consumer without a backup is said to begin anew,
          and not to be moved to the position of a backup.
        - role ``node_loss`` - a stream that has lost its quorum is said to be stopped
          now.
        - role ``quorum_loss`` - a stream is called writable only if it has a leader.
        - role ``salvage`` - it no longer says that a stream "is not on the disk"
          if ``salvage_accounts`` has the account's id.
        - role node_loss - refuses before anything is touched where a stream would
          not come back after the removal.
        - roles - no deprecation warning of ``skipped_reason`` on ansible-core 2.21.
        - roles ``node_loss``, ``evacuate``, ``salvage``, ``cluster_loss`` and ``assess``
          - while the quorum is lost, the only advice is how to bring it back. A server
          with a new name could help to elect a second, empty cluster.
        - roles ``node_loss``, ``quorum_loss`` - the report no longer calls a restored
          stream lost if nobody knows of a message that its backup lacks.
        - roles node_loss, quorum_loss - the table of losses counts a stream that
          is not restored by the messages of its backup. A stream that could not be
          brought back is not "nothing to do" for the next run.
        - runbooks - ``node_loss_peer``, ``evacuate_peer`` and ``salvage_peer`` work,
          and a missing variable is refused with its name.
        - runbooks - an empty ``-e`` no longer breaks the report.
        - runbooks - every command under ``next`` has the variables that it needs,
          and those of the run that say what is restored. A wrong name is not repeated.
        - runbooks - in a controller, ``next`` names what operators may launch, and
          only questions that its survey has.
        - runbooks - sentences name the variables of the role, such as ``node_loss_placement``,
          and not the options of modules.
        - salvage - The runbook refused every ``salvage_store``.
        - salvage - The runbook refused every encrypted store, also with ``salvage_encryption_key``.
        - site_failback role - without the switch, the plan counts streams and not
          steps, and the next command switches back.
      major_changes:
        - A second site. ``jetstream_site_mirror`` mirrors the streams and buckets
          of one site on another one, and can begin with a backup. ``jetstream_site_sync``
          carries the positions of their consumers. ``jetstream_site_info`` proves
          how far the mirrors are behind, since a mirror itself never says that its
          origin is dead.
        - Backups - damage that a server does not tell is found. A server of 2.15
          leaves a message that it cannot read out of a snapshot, older ones put the
          damaged record into it, and neither says so. Such a backup is ``suspect``
          in its result, in the manifest, the set's file and the report, in the findings
          of jetstream_backup_info and of the drill. Each run tries again, prune keeps
          the newest set that is not suspect, and a restore brings back what is there
          and says so.
        - Event-Driven Ansible - the sources ``natsops.jetstream.watch`` and ``natsops.jetstream.advisories``,
          and two rulebooks that start runbooks. None of them changes a cluster. See
          docs/events.md.
        - Modules that take long show their progress, as one line on a terminal and
          as a line every ten seconds in a log. ``progress`` and ``progress_file``
          change that.
        - New module ``jetstream_backup_merge``. It makes full backups from backups
          with increments, of the newest moment or of an earlier one. The ``nats``
          command line can restore them.
        - 'New modules ``jetstream_cluster_info``, ``jetstream_peer_remove``, ``jetstream_peer_evacuate``,
          ``jetstream_meta_rescue`` and ``jetstream_leader_stepdown``: the quorum
          is counted by the servers'' own answers before the membership of a cluster
          is changed, what is not safe is refused with the arithmetic, and the result
          is seen on every live server.'
        - Runbooks ``evacuate``, ``node_loss``, ``salvage`` and ``quorum_loss`` for
          servers that are to be stopped, are lost, or were too many; with the modules
          ``jetstream_account_hold``, ``jetstream_account_recover`` and ``jetstream_salvage``.
        - Runbooks for a second site - ``site_setup``, ``site_sync``, ``site_status``,
          ``site_switch``, ``site_failover`` and ``site_failback``. They have job
          templates, and workflows with approvals.
        - Runbooks run commands of yours before and after they act, and before and
          after copies and the removal of old sets. Set ``jetstream_hooks``, see docs/hooks.md.
        - Runbooks send their reports to a webhook, a chat or by mail if ``jetstream_notifications``
          is set. The role ``notify`` sends findings.
        - Runbooks write metrics for Prometheus if ``jetstream_metrics`` is set. There
          are alert rules, a dashboard for Grafana and a check for Nagios and Icinga,
          see docs/monitoring.md. This needs the library ``prometheus-client``.
        - Runbooks, one role and one playbook each, that show the plan first, act
          only on what is safe and end with a report in one shape (docs/reports.md).
        - The callback ``natsops.jetstream.report`` writes one HTML page about each
          run.
        - The modules about clusters take ``backups`` as one more source of what a
          dead server held and of what the survivors of a rescue must have, and know
          frozen servers from those that are ``fenced``.
        - Two sites can take over from each other. ``jetstream_site_failover`` promotes
          the mirrors of a standby site after the loss of the other one. ``jetstream_site_switch``
          does it without loss while both live. ``jetstream_site_rejoin`` makes a
          site that has returned the standby site, and saves what only it had. Both
          sites never take messages at the same time.
        - jetstream_account_archive - follows an account and archives what is new
          every few seconds. Every runbook that restores finds the newest increment.
        - jetstream_account_restore, role restore - ``before`` restores streams with
          increments as they were at that moment.
      minor_changes:
        - A full check with ``numba`` is twice as fast from the second run on, and
          needs less than half of the memory. The check in plain Python and the drill
          are faster too.
        - A full check, a drill and the restore of one stream show how many bytes
          are done.
        - A result of more than 1 MB goes into a private file that the result names.
          The task keeps its small values, the counts, and the first entries that
          failed. With ``result_file=none`` it returns everything.
        - All modules start faster.
        - Damaged increments - The report names how many are lost, and the newest
          moment that can still be restored. Restores to earlier moments work.
        - Every kind of warning of a backup or a restore has a word that never changes.
          The modules return them in ``warning_kinds``, and ``docs/errors.md`` explains
          them.
        - 'Every module ends with one sentence that is visible without ``-v``: what
          it did, how much, how long it took, and what it left out. The same text
          is in ``msg``. In check mode it says what a run would do. The runbooks print
          their report instead.'
        - Every module that returns an entry for each stream has the option ``result_file``.
        - Filters ``answer`` and ``answers`` make of a survey's answer what was typed
          in.
        - Findings, refusals and remedies of the modules about clusters are written
          in short, plain sentences.
        - Full checks of V1 archives compare the checksum of every message (``v1_checksum``);
          without numba, of the first 4 MiB.
        - If a Python library is missing, the message names the interpreter and has
          the command that installs the library there. After a long run without google-crc32c,
          a warning says the same.
        - If a task of a runbook fails, it no longer prints an entry for each stream.
          Very long commands are only in the report.
        - Incremental backups do not read the data of streams that have not changed.
        - Live progress also appears in ``jetstream_account_hold``, ``jetstream_backup_prune``,
          ``jetstream_cluster_info``, ``jetstream_leader_stepdown`` and ``jetstream_meta_rescue``.
          While a module waits, it says what is still missing.
        - Loops that numba compiles are kept in ``~/.cache/natsops``, or in ``NATSOPS_CACHE_PATH``.
        - Merges and restores of increments copy the parts of a backup in which no
          message was deleted.
        - Modules start a third faster, since they load aiohttp and numpy only when
          they need them.
        - New module ``jetstream_info`` shows the server and the account behind a
          connection.
        - New optional requirement ``boto3``. The options ``lock_days`` of ``jetstream_backup_copy``
          and ``as_of`` of ``jetstream_backup_fetch`` need it.
        - New optional requirements ``obstore`` (object stores) and ``pyrage`` (encryption).
          Only the modules ``jetstream_backup_copy`` and ``jetstream_backup_fetch``
          use them.
        - Option ``chain_max``, roles backup and archive - It also takes a size, such
          as ``2GiB``.
        - Playbooks start modules faster. Ansible packs them in less time, and many
          modules have fewer files.
        - Restores name the ephemeral consumers that are not brought back.
        - Restores on nats-server 2.14 and newer give consumers that a V1 archive
          left out their own configuration and move them with ``CONSUMER.RESET``,
          where they were made with another deliver policy.
        - Restores with ``on_conflict=replace`` say how many new messages running
          ordered consumers and key-value watchers miss, and that servers have to
          be restarted after ``$MQTT_`` streams were replaced.
        - Role ``controller_content`` puts job templates with surveys, workflows with
          approvals, credential types, schedules and notifications into AWX or Automation
          Controller; its files are read by infra.aap_configuration as well.
        - Role ``evacuate`` - the plan says which directory's free space to look at.
          No server tells of a full disk before a write has failed.
        - Role ``verify`` and its playbook read the newest backups of all accounts
          to their end, and fail where one is damaged, incomplete or missing.
        - Role and playbook ``drill``, playbook ``report`` - restores are rehearsed
          in a throw-away nats-server, and one page of HTML shows what lies in a repository.
        - Runbooks take about half of the time, because they start fewer modules.
        - Runbooks warn if the current directory has group_vars that Ansible does
          not read, because the command has no ``-i``.
        - Runs read only the head of an old set's file. Backups of unchanged streams
          and restores of many streams are faster.
        - Several hosts can share the streams of an account with C(backup_shard_hosts).
          The place of the copies gets one set with all of them.
        - The README begins with a recorded session and a quick start, and has a table
          from what is broken to the command that helps.
        - The directory examples has five complete set-ups, for a single server, three
          servers, a super-cluster, operator mode and a controller.
        - The new messages of a stream since its last backup can be read on their
          own, exactly and without a change to the stream.
        - The repository credential of a controller can name places for copies, their
          login and the key that opens them.
        - The role ``assess`` looks at backups in an object store, too.
        - The role ``backup`` copies new sets to the places in ``backup_copies``.
        - The roles ``restore``, ``cluster_loss``, ``verify`` and ``drill`` take backups
          from an object store. They make a temporary copy and remove it.
        - 'With ``-vvv``, the modules return ``connection``: each value that they
          used to connect, and where it came from.'
        - '``critical_warnings`` makes errors of the warnings that you list, or of
          all, and ``accept_warnings`` names exceptions. The runbooks ``backup`` and
          ``restore`` have the same as variables.'
        - '``make bench`` measures a floor for each row: the least Python program
          that does the same work.'
        - all modules - an answer of a server that is not what the protocol says is
          the error ``protocol_error``, which names the subject and the field. It
          was a traceback.
        - all modules and runbooks - a warning that says the same of many streams
          or consumers is one warning with the count and the first names. The result
          of each stream keeps its own.
        - ansible-lint accepts a bare installation. The tarball contains the settings
          for the role ``controller_content``, which needs awx.awx.
        - assess - The report has the proven lag of each stream, if ``jetstream_site``
          is set.
        - backup and restore modules - ``chunk_size`` is chosen to fit every server
          on the way. Through a leafnode it is 64 KiB, and it is never more than the
          ``max_payload`` that the server has for the account. A server with a ``max_payload``
          below 256 KiB needs no option.
        - backup and restore modules - messages and warnings are shorter. Each names
          the thing, the reason and the remedy.
        - backup role - it starts one module less, because ``jetstream_account_backup``
          returns ``newest_set``.
        - backup, archive and drill - The reports say which streams were transferred
          as increments, which streams an archive does not follow at the moment, and
          which moment a drill restored.
        - desired state - ``jetstream_account_export`` writes a live account as YAML,
          ``jetstream_account_diff`` compares such a file with the account or with
          a backup, and ``jetstream_account_apply`` makes the account as declared,
          with one plan for everything.
        - docs - a page of what the collection cannot do, docs/limits.md.
        - docs/inventory.md has the variables that all runbooks share, and an inventory
          that works. docs/README.md lists all guides.
        - docs/words.md lists every finding and error word of the cluster side, with
          the test in which it fires on a real cluster.
        - documentation - ``docs/releasing.md`` says what a version number promises,
          and how long a deprecated option works.
        - documentation - ``make docs`` builds a site with the guides, the runbooks,
          and a page for each module, role and filter. It can be searched.
        - jetstream_account_backup - ``sets`` keeps a repository of sets, which share
          what did not change; ``latest`` leads to the newest one.
        - jetstream_account_backup - new options ``lock``, ``lock_bucket``, ``lock_key``,
          ``lock_expiry`` and ``lock_wait``. ``lock=kv`` keeps runs on different hosts
          apart by an entry of a JetStream key-value bucket.
        - jetstream_account_backup, jetstream_account_restore - each small stream
          costs less CPU time. The last streams of a backup no longer wait for a sync
          of the disk that others could share.
        - jetstream_account_backup, jetstream_account_restore, jetstream_backup_info,
          jetstream_cluster_info - The option ``result_file`` writes a large result
          into a file.
        - jetstream_account_backup, jetstream_stream_backup, jetstream_account_archive
          - A full backup in place of an increment returns ``full_reason``, and the
          reports show it. The new warnings are ``continuity_broken`` and ``increment_denied``.
        - jetstream_account_backup, role ``backup`` - the repository remembers streams
          that vanished from an account, until a person confirms them with the new
          option ``given_up`` (``backup_given_up``). Until then, every run warns about
          them, the playbook ``backup`` fails after its work, ``assess`` reports them
          as lost also without an earlier picture, and jetstream_backup_prune keeps
          the set with their last backup. Before, the next set hid the loss.
        - jetstream_account_hold - streams whose subjects were taken away already
          are left alone.
        - jetstream_account_hold, jetstream_account_recover - new option ``placement``,
          for streams whose own placement fits no server that answers.
        - jetstream_account_recover - restores a stream from an older set if the newest
          backup was made after the loss.
        - jetstream_account_restore - ``set`` and ``before`` restore a set of a repository
          by its name or as of a moment.
        - jetstream_account_restore - a warning names the older set if messages were
          lost before the chosen one.
        - jetstream_account_restore - it waits for replicas and origins once, for
          all streams together, not for each stream after the other. An origin that
          nobody answers for costs 5 seconds in all, and the warning names where nobody
          answers.
        - jetstream_backup_copy - It has the option ``result_file``.
        - jetstream_backup_copy - ``resend`` repairs damaged objects at a place.
        - jetstream_backup_copy - refuses a place whose newest set is from another
          repository, and a new place with other files. With ``take_over``, a new
          host goes on where a lost one ended.
        - jetstream_backup_copy - with ``show_names``, tools show the streams of encrypted
          copies without a key.
        - jetstream_backup_drill - a drill can use an older ``server_binary`` than
          the server that was backed up.
        - jetstream_backup_drill, role drill - Backups with increments are merged
          and restored. ``moments`` also restores earlier moments, chosen at random.
        - jetstream_backup_drill, role drill - ``before`` takes the backups that a
          restore to this moment takes.
        - jetstream_backup_fetch - With ``before``, each stream comes from the set
          that shows this moment. ``sets`` names them.
        - jetstream_backup_info - The option ``newest_only`` examines only the newest
          backup of each stream. The runbooks use it. In a large repository, old sets
          list their streams only if the run examines them.
        - jetstream_backup_info - With 10,000 backups it takes a third less memory.
        - jetstream_backup_info - ``as_of`` reads an S3 bucket as it was at a moment.
        - jetstream_backup_info - ``restorable`` has the moments that each stream
          can be restored to. ``increments`` and ``since`` describe the increments
          of a backup.
        - jetstream_backup_info - ``verify`` also works at a place. It checks the
          data while it arrives, and writes nothing.
        - jetstream_backup_info - returns ``account_id`` and ``account_name`` of sets,
          jetstream_account_backup ``account_name``.
        - jetstream_backup_info - returns the last drill of each backup (``last_drill``).
        - jetstream_backup_info - tells the sets of a repository, their age and whether
          they are complete; ``set`` and ``before`` choose one of each account.
        - jetstream_backup_info, backup and restore modules - ``verify`` takes ``full``,
          which decodes and counts everything in archives of either format; ``max_duration``
          and ``fraction`` spread the checks of a large repository over several runs.
        - jetstream_backup_metrics - With the report of ``site_status``, it writes
          the proven lag of each stream. Then it needs no ``path``.
        - jetstream_backup_metrics - each place has its size, recovery point and sets
          behind. Copy and prune have figures of their own, and each runbook has the
          time of its last success.
        - jetstream_backup_prune - Also removes old copies from an object store. ``path``
          takes the address of an account's copies, and ``store`` the login.
        - jetstream_backup_prune - New rules ``keep_hourly``, ``keep_daily``, ``keep_weekly``,
          ``keep_monthly``, ``keep_yearly`` and ``keep_within``. The newest set that
          passed a full check and the newest one that passed a drill always stay.
          ``--diff`` shows a table with each set and its rule.
        - jetstream_backup_prune - ``keep_days`` counts from the newest set, not from
          today. If backups stop, it does not remove the old ones.
        - jetstream_backup_prune - sets stay until the places in ``copies`` have them.
          The role ``backup`` names its places.
        - jetstream_backup_report - Each problem has an ``id``. New problems are ``set_shrank``,
          ``sets_stopped`` and, with the new option ``max_unverified``, ``sets_unverified``.
        - jetstream_backup_report - With thousands of streams, the page lists fewer
          sets. Its JSON file is no longer indented.
        - jetstream_backup_report - it reads a year of sets several times faster.
          The JSON file has the backups of the newest 14 sets, and of older sets only
          damaged backups. Each set has its ``size`` and ``oldest`` backup.
        - jetstream_backup_report - the page has charts of the age, the size and the
          duration of the sets.
        - jetstream_cluster_info - The finding about a server that does not answer
          says whether it may be frozen.
        - jetstream_cluster_info - ``given_up`` also takes ``ACCOUNT > STREAM @ SEQUENCE
          @ TIME``. Streams that are given up are no longer reported as held by a
          dead server only.
        - jetstream_cluster_info - ``meta.unsnapshotted`` tells how many changes of
          the meta group are in a server's log only.
        - jetstream_cluster_info - ``place`` compares the live streams with backups
          in an object store.
        - jetstream_cluster_info - ``streams=summary`` returns the totals of each
          account instead of the list.
        - jetstream_cluster_info - ``writes_refused`` names a server that refuses
          writes because its disk is full or a limit is reached (from nats-server
          2.14 on), ``store_reserved`` one whose storage is reserved by ``max_bytes``
          of streams. Each server of ``servers`` has ``store_dir`` and ``listed``.
        - jetstream_cluster_info - returns ``account_ids``; where several accounts
          have one name, they are told apart by their ids.
        - jetstream_cluster_info, assess - ``stream_copies_differ``, a critical finding
          about replicas that end at the same sequence and hold different numbers
          of messages; each of a stream's ``replicas`` has ``messages``.
        - jetstream_cluster_info, role ``assess`` - streams that lost messages since
          the newest backups or the last picture are critical findings (``stream_lost``,
          ``stream_recreated``, ``stream_behind``), with the number of messages, the
          backup that has them and the command that restores them. Consumers whose
          position went back are a warning (``consumer_position_lost``). A picture
          with such a loss does not replace the last one. The new options ``given_up``
          and ``assess_given_up`` name streams whose loss is meant.
        - jetstream_info - Returns the streams of the account with their configuration
          and state, and their consumers. To ask only for the account, as before,
          set ``streams=[]``.
        - jetstream_peer_evacuate - If an evacuation does not finish in time, the
          message names the disk that may be full.
        - jetstream_peer_evacuate - refuses (``insufficient_resources``) where the
          other servers have no room for what would move, and where a server refuses
          writes. nats-server moves streams all the same, and they have no leader
          then.
        - jetstream_peer_evacuate - the module checks the users' permissions before
          it changes anything, in check mode too.
        - jetstream_peer_evacuate - the module now empties a live server also before
          nats-server 2.15. It moves one stream after the other, and needs ``accounts``
          for streams whose only copy is on the server. Before, it said what to do
          by hand.
        - jetstream_peer_evacuate - the new option ``only_copies`` moves only streams
          and consumers that have no copy on another server. It is for clusters without
          a spare server.
        - jetstream_peer_remove, jetstream_meta_rescue - They try each address in
          ``servers``. If a dead server answers there, they refuse with ``server_cut_off``.
          A rescue in a split network gave the cluster two leaders.
        - jetstream_peer_remove, jetstream_peer_evacuate - ``server`` is an alias
          of ``peer``.
        - jetstream_peer_remove, jetstream_peer_evacuate - return ``needed``, whether
          there was anything to do.
        - jetstream_salvage - ``replicated`` also saves streams with more replicas,
          for a cluster of which only disks are left.
        - jetstream_site_switch - compares the messages once, not twice, while it
          holds the publishers.
        - jetstream_stream - check mode refuses a placement that too few live servers
          fit.
        - jetstream_stream_backup, jetstream_account_backup - the warning ``consumer_went_back``
          names consumers that get messages again.
        - jetstream_stream_backup, jetstream_account_backup - without ``sets``, a
          backup of a stream that lost messages does not replace the one that has
          them, unless ``force`` is set.
        - 'jetstream_stream_restore, jetstream_account_restore - ``on_conflict: replace_empty``
          replaces only streams that never had a message.'
        - jetstream_stream_restore, jetstream_account_restore - ``until``, ``since``,
          ``subjects`` and ``exclude_subjects`` restore a part of a backup on nats-server
          2.15 and newer; V1 backups can be renamed there and moved to memory.
        - jetstream_stream_restore, jetstream_account_restore - a stream that is replaced
          is backed up first (``safety_backup``, ``safety_path``), to its last acknowledged
          message. If the restore fails, the old stream is put back and compared.
          The result says what exists (``now``), what was lost, and where the safety
          backup is.
        - jetstream_stream_restore, jetstream_account_restore - warn that a server
          before 2.11.6 fails ``/healthz`` after the restore of a replicated stream,
          until it restarts.
        - modules that read backups - manifests, set files, notes beside backups and
          earlier pictures have a form that is checked. A forged one is ``manifest_invalid``
          and names the field; it was a traceback.
        - modules that read backups - what a small file can cost in memory and time
          is bounded, in both formats. An archive beyond the bounds is ``archive_too_large``;
          docs/verification.md says what they are.
        - node_loss - The new inventory plugin ``natsops.jetstream.cluster`` makes
          the servers of a cluster hosts. So the run can stop the service of a dead
          server.
        - restore - A restored work queue or interest stream may lack messages that
          its consumers had acknowledged before the backup, if the stream of the backup
          kept them.
        - restore modules - In a cluster, a consumer that is moved to its position
          no longer waits ten seconds when its new leader does not listen yet.
        - restore modules - a stream that was restored and that publishers went on
          writing to is ``unchanged`` in the next run. A warning says how many messages
          came. With ``on_conflict=replace`` it goes back to the backup, as before.
        - restore modules - backups of nats-server 2.15 can be restored on 2.10 to
          2.14. There, a backup can also get another name, and ``until``, ``since``,
          ``subjects`` and ``exclude_subjects`` restore a part of it.
        - restore modules - before anything is touched, a restore counts the limits
          of the account as the server does (tiers, reserved storage without what
          the old stream frees, ``max_bytes_required``, sizes of a stream, each consumer),
          and asks the server itself before a stream is replaced. Check mode refuses
          in the same way.
        - restore modules, jetstream_backup_drill - consumers with more replicas than
          the stream will have get as many as it, with a warning. Such a backup could
          not be restored with fewer replicas, and not be drilled.
        - restore, cluster_loss, verify, drill - ``<runbook>_as_of`` reads an S3 bucket
          as it was at a moment.
        - role ``backup`` and role ``restore`` - ``backup_emptied`` and ``restore_replace_confirm``
          take accounts by name or by id.
        - role ``evacuate`` - before nats-server 2.15 the role now moves streams whose
          only copy is on the server. Before, it refused.
        - role assess - New findings ``sets_stopped``, ``set_shrank`` and ``sets_unverified``,
          which compare the sets of an account over time.
        - role backup - New options ``backup_mode`` (by default ``auto``) and ``backup_chain_max``.
        - role backup - The places in ``backup_copies`` take rules for old copies
          (``keep``).
        - role backup - ``backup_keep`` takes the new rules. ``backup_keep_by_account``
          has rules for single accounts.
        - role verify - without ``jetstream_accounts`` it checks all accounts of the
          repository.
        - roles - each has a README with its variables, so that Galaxy shows them.
        - roles ``node_loss``, ``quorum_loss``, ``cluster_loss``, ``evacuate`` and
          ``salvage`` - every run compares the streams with the newest backups and
          the last picture before it says that nothing is to do. It fails while a
          stream is missing, was made anew, is behind or is on a dead server only,
          and names the command that restores it. The new variables ``<role>_given_up``
          name streams whose loss is meant; ``evacuate_repository`` and ``salvage_repository``
          name the backups.
        - roles and modules - accounts may have any name, such as ``App Team/1``;
          the filter ``natsops.jetstream.directory`` gives the name of the directory.
          Plain names stay as they are.
        - roles and modules - an account is named by its name or by its id, and the
          sets that were made under the one are found under the other.
        - roles assess, backup, drill, restore, verify - one variable, such as ``backup_path``,
          is enough for a first try. It names the directory of the backups, and the
          reports go into ``.reports`` below it.
        - roles backup, restore - without ``jetstream_accounts`` they use the connection
          of the environment, and the server names the account.
        - roles node_loss, quorum_loss, salvage - new variables ``<role>_placement``,
          for the same.
        - runbooks - A green run shows at most 15 tasks. Each runbook makes its plan
          in one task. A refusal is one sentence.
        - runbooks - If ``natsops_hosts`` matches no host, the playbook ends before
          its first play.
        - runbooks - ``next`` runs when it is pasted. It has the inventory, the limit,
          the variable files and the corrected value. In AWX it names the job template
          and the answers. Secrets are not printed.
        - runbooks - ``node_loss``, ``evacuate`` and ``salvage`` also accept the server
          as ``node_loss_peer``, ``evacuate_peer`` and ``salvage_peer``.
        - runbooks - a hook in ``jetstream_hooks`` can be a file with ``tasks``.
        - runbooks - a plan no longer waits 5 seconds for the streams that it is going
          to restore.
        - runbooks - the lines of a report show times as ``2026-11-22 10:15:00 UTC``.
          They had microseconds.
        - runbooks - the report comes last and line by line, so that a command in
          it can be pasted. A refusal is one sentence. Runs have about half as many
          tasks.
      release_summary: The first version on Galaxy. It backs up and restores streams
        and whole accounts, removes dead servers safely, and has a runbook for each
        kind of loss. From now on, version numbers follow semantic versioning. Every
        later version restores the backups of this one.
      security_fixes:
        - A seed, JWT, PEM block or password that was pasted where a path belongs
          is in no message, not in what ``-vvv`` shows, and not in the log of the
          host.
        - Backups, notes beside them, files of sets, locks, stages, reports, salvaged
          stores, logins and contexts are opened in one way - only regular files,
          never through a link in the last part of the path, never longer than the
          kind of file can be, and new ones under names that nobody can guess. A link
          or a FIFO in a backup could let a verifying root overwrite a file, or make
          every look at the repository hang.
        - Control characters, C1 and bidirectional characters in messages, warnings,
          results and reports are written as escapes, wherever they come from. Markdown
          reports escape HTML and links.
        - Files of sets that list streams under names such as ``../OTHER`` are refused
          as ``manifest_invalid``.
        - backup modules - a snapshot answer about another stream is refused, and
          so is a snapshot far larger than its stream.
        - backup modules - the acknowledgements of a snapshot are sent only to that
          snapshot's own subject. A server could have an empty message published anywhere
          with the user's rights.
        - jetstream_account_backup - names from the server's list become directories
          only where they are plain. A server could make a run write and delete outside
          of ``path``. A stream of another name is a failure with the word ``name_refused``;
          the others are backed up.
        - modules that list streams or consumers - a list that repeats or never ends
          is an error, where it was read for ever.
        - restore modules - data is sent only to a subject that takes restores of
          that stream.
        - runbooks - a command under ``next`` marks names with ``{{`` as texts. Ansible
          took such a name of a stream for a template when the command was pasted,
          and whoever may create a stream chooses its name.
        - runbooks - the commands in a report hide the address of a webhook, pasted
          keys, and logins in all forms of addresses.
      trivial:
        - module_utils - ``_backup`` is split into ``_repository``, ``_backup``, ``_restore``,
          ``_drill``, ``_salvage`` and ``_lock``. ``_archive`` has a folder for each
          format. ``docs/architecture.md`` shows the packages.
    fragments:
      - 1.0.0.yml
      - 11-bounds.yml
      - 11-damage.yml
      - 11-files.yml
      - 11-green.yml
      - 11-limits.yml
      - 11-origins.yml
      - 11-replace.yml
      - 11-versions.yml
      - 12-advice.yml
      - 12-disks.yml
      - 12-drilled.yml
      - 12-emptiness.yml
      - 12-firing.yml
      - 12-guards.yml
      - 12-hold.yml
      - 12-listed.yml
      - 12-looks.yml
      - 12-losses.yml
      - 12-moves.yml
      - 12-names.yml
      - 12-runbook-advice.yml
      - 12-shapes.yml
      - 12-truth.yml
      - 12-twins.yml
      - 13-filters.yml
      - 13-layout.yml
      - 13-one-verb.yml
      - 13-words.yml
      - 14-backup-faults.yml
      - 14-check-progress.yml
      - 14-cluster-truth.yml
      - 14-contexts.yml
      - 14-events.yml
      - 14-first-account.yml
      - 14-galaxy.yml
      - 14-guides.yml
      - 14-hints.yml
      - 14-interrupted.yml
      - 14-progress.yml
      - 14-runbooks.yml
      - 14-sentences.yml
      - 14-site.yml
      - 14-templates.yml
      - 14-times.yml
      - 14-waits.yml
      - 14-warnings.yml
      - 14-went-back.yml
      - 15-copies.yml
      - 15-hooks.yml
      - 15-monitoring.yml
      - 15-places.yml
      - 15-retention.yml
      - 15-runbooks.yml
      - 15-shards.yml
      - 16-first-look.yml
      - 16-follow.yml
      - 16-held-sets.yml
      - 16-histories.yml
      - 16-hostile.yml
      - 16-merge.yml
      - 16-moments.yml
      - 16-old-files.yml
      - 16-speed.yml
      - 16-tail.yml
      - 17-account.yml
      - 17-consumers.yml
      - 17-info.yml
      - 17-inventory.yml
      - 17-site-mirrors.yml
      - 17-site-promotion.yml
      - 17-site-runbooks.yml
      - 17-streams.yml
      - 18-chaos.yml
      - 18-checks.yml
      - assess-and-next.yml
      - awx.yml
      - chaos-under-load.yml
      - chaos-verbs.yml
      - cluster.yml
      - continuous-moments.yml
      - drill.yml
      - honest-comparisons.yml
      - large-results.yml
      - less-overhead.yml
      - links-and-room.yml
      - membership-runbooks.yml
      - missing-messages.yml
      - one-origin.yml
      - places-checks-and-hooks.yml
      - places-kept-safe.yml
      - runbooks.yml
      - small-streams.yml
      - start-up.yml
      - twin.yml
      - typed-variables.yml
      - v1-archives.yml
      - verification.yml
      - whole-streams.yml
    modules:
      - description: Make a live account as declared.
        name: jetstream_account_apply
        namespace: ''
      - description: Archive the new messages of an account every few seconds.
        name: jetstream_account_archive
        namespace: ''
      - description: Back up the JetStream streams of an account.
        name: jetstream_account_backup
        namespace: ''
      - description: Compare a declared account with a live one or a backup.
        name: jetstream_account_diff
        namespace: ''
      - description: Write a live account as YAML.
        name: jetstream_account_export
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
      - description: Copy sets of backups into an object store.
        name: jetstream_backup_copy
        namespace: ''
      - description: Rehearse the restore of JetStream backups.
        name: jetstream_backup_drill
        namespace: ''
      - description: Fetch a set of backups from an object store.
        name: jetstream_backup_fetch
        namespace: ''
      - description: List and check backups of JetStream streams.
        name: jetstream_backup_info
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
      - description: Remove old sets of an account's backups.
        name: jetstream_backup_prune
        namespace: ''
      - description: Encrypt copies of backups again, for other recipients.
        name: jetstream_backup_rekey
        namespace: ''
      - description: Write a page about a repository of JetStream backups.
        name: jetstream_backup_report
        namespace: ''
      - description: Show servers, quorum, streams and risks of a JetStream cluster.
        name: jetstream_cluster_info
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
      - description: Step down the leader of a JetStream group.
        name: jetstream_leader_stepdown
        namespace: ''
      - description: Rescue a JetStream meta group that has lost its quorum.
        name: jetstream_meta_rescue
        namespace: ''
      - description: Send a report or a finding to a webhook or by mail.
        name: jetstream_notify
        namespace: ''
      - description: Create, change or delete an object bucket.
        name: jetstream_object_bucket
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
      - description: Back up a JetStream stream into a directory.
        name: jetstream_stream_backup
        namespace: ''
      - description: Restore a JetStream stream from a directory.
        name: jetstream_stream_restore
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
        - description: Return the connection options of one account.
          name: account
          namespace: null
        - description: Return the name of an account's directory.
          name: directory
          namespace: null
        - description: Return the message of a failed task.
          name: runbook_failure
          namespace: null
        - description: Say why a server is not safe to stop.
          name: safe_to_stop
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
