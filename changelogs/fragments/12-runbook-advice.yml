---
breaking_changes:
  - role ``node_loss`` - the variable ``node_loss_accept_no_spare`` is gone. A server is removed also where no other takes its copies. The
    removal is what lets a new server take them; a new server alone heals nothing.
bugfixes:
  - roles ``node_loss``, ``evacuate``, ``salvage``, ``cluster_loss`` and ``assess`` - while the quorum is lost, the only advice is how to
    bring it back. A server with a new name could help to elect a second, empty cluster.
  - runbooks - every command under ``next`` has the variables that it needs, and those of the run that say what is restored. A wrong
    name is not repeated.
  - runbooks - sentences name the variables of the role, such as ``node_loss_placement``, and not the options of modules.
  - role ``node_loss`` - a backup is found in every set, also of streams without subjects, before the plan says that there is none.
  - role ``node_loss`` - a stream that has lost its quorum is said to be stopped now.
  - role ``node_loss`` - a consumer without a backup is said to begin anew, and not to be moved to the position of a backup.
  - role ``cluster_loss`` - streams that are alive are not reported as lost.
  - role ``assess`` - a server that runs JetStream without being a member, and a missing meta leader, no longer lead to a playbook that
    refuses to act on them.
  - role ``quorum_loss`` - a stream is called writable only if it has a leader.
  - jetstream_account_recover - says why no server answers for a stream.
