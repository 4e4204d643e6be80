---
minor_changes:
  - jetstream_peer_remove, jetstream_meta_rescue - They try each address in ``servers``. If a dead server answers there, they
    refuse with ``server_cut_off``. A rescue in a split network gave the cluster two leaders.
  - jetstream_backup_info - The option ``newest_only`` examines only the newest backup of each stream. The runbooks use it.
    In a large repository, old sets list their streams only if the run examines them.
  - jetstream_account_backup, jetstream_account_restore, jetstream_backup_info, jetstream_cluster_info - The option
    ``result_file`` writes a large result into a file.
  - jetstream_backup_report - With thousands of streams, the page lists fewer sets. Its JSON file is no longer indented.
  - Runs read only the head of an old set's file. Backups of unchanged streams and restores of many streams are faster.
  - Loops that numba compiles are kept in ``~/.cache/natsops``, or in ``NATSOPS_CACHE_PATH``.
  - jetstream_cluster_info - ``streams=summary`` returns the totals of each account instead of the list.
bugfixes:
  - jetstream_account_archive - If an interval found nothing new after an ordinary backup, the next one removed older sets.
  - jetstream_site_switch - If the answer to a promotion was lost, both sites took messages. Now the origin stays fenced.
  - jetstream_stream - If the answer to the deletion was lost with ``recreate``, the next run created an empty stream. Now it
    restores the backup.
  - Restores ended while replicas were still empty, because their leader called them current. They now wait 5.5 seconds first.
  - A consumer was missing after a restore or a promotion, if the request that creates it was lost.
  - With ``lock=kv``, assess missed a backup of the bucket of the locks, and cluster_loss failed because of it.
  - jetstream_account_apply - ``prune`` no longer counts the bucket ``natsops-site`` as undeclared.
  - jetstream_site_rejoin - An error of a server ended in a ``TypeError``.
  - jetstream_backup_fetch - After a killed run, the link ``latest`` could be missing for good.
  - jetstream_backup_info - The time grew with the square of the number of streams.
  - A full disk for temporary files is named as the cause.
  - The runbooks for lost servers did not compare the streams with backups that have no sets. They said that there is no backup.
  - node_loss - The report called a host unreachable if its service had another name, or if an init script stopped it.
  - Streams with several replicas could not be restored or created if the servers advertise one address, as behind a load
    balancer. The modules now count the servers that answer.
  - salvage - The runbook refused every ``salvage_store``.
  - quorum_loss - Before nats-server 2.15, the runbook failed if a survivor had an entry in ``quorum_loss_commands``.
