---
minor_changes:
  - jetstream_account_backup, role ``backup`` - the repository remembers streams that vanished from an account, until a person confirms them with the new
    option ``given_up`` (``backup_given_up``). Until then, every run warns about them, the playbook ``backup`` fails after its work, ``assess``
    reports them as lost also without an earlier picture,
    and jetstream_backup_prune keeps the set with their last backup. Before, the next set hid the loss.
bugfixes:
  - jetstream_cluster_info, role ``assess`` - a stream that its account lists and no server has is the critical finding ``stream_missing``, also in a
    healthy cluster without backups or an earlier picture. After the removal of its last server the status was ``ok``. The accounts are now asked
    in healthy clusters too.
  - roles ``node_loss``, ``quorum_loss`` - the report no longer calls a restored stream lost if nobody knows of a message that its backup lacks.
  - jetstream_cluster_info, jetstream_peer_remove - with several dead servers, ``last_picture`` tells which of them had a stream. A stream with a backup
    was counted for each of them.
  - jetstream_peer_evacuate - a stream that lacks a copy already can be moved. It was refused (``no_suitable_peers``) although a server fitted.
  - jetstream_peer_remove - in a super-cluster it warns where a frozen server cannot be told from a dead one.
  - jetstream_cluster_info - the remedy for a dead server says that it has to return under its old name. Under a new name it deletes what its disk has.
