---
release_summary: Scheduled backups with one playbook, and object stores as full repositories. Installations of this release report version 1.1.0.
breaking_changes:
  - Runbooks fail instead of reporting an unverified success, and external commands cannot prompt. See ``docs/upgrading.md``.
minor_changes:
  - The new playbook ``backup_host`` installs scheduled backups.
  - All runbooks and continuous backups work directly on an object store. Backup jobs can use a key that decrypts no messages.
  - Repairs stop, start and wipe servers that are inventory hosts.
  - Support auth callouts, low subscription limits, ansible-core 2.22, nats-py 2.17 and Mitogen.
  - Declarations accept JSON from the ``nats`` CLI.
  - Add ``warning_details``, and the options ``plan_ids``, ``on_conflict_streams`` and ``accept_loss_of``.
  - Large restores are faster. Earlier releases cannot read the new manifests, so upgrade the restoring hosts first.
security_fixes:
  - Passwords could reach syslog, verbose output or template errors. Change any that you used in a URL on ansible-core 2.22.
  - Reject TLS options with a ``ws://`` URL, which sent credentials unencrypted.
bugfixes:
  - Relative paths stored backups inside the installed collection. Read ``docs/upgrading.md`` before you install.
  - AWX - reruns preserve your settings, unanswered surveys keep inventory values, and a failed job fails its workflow.
  - Backup - support nats-server 2.10.0 to 2.10.20 and accounts without tier R1. Save the last interval when systemd stops the job.
  - Desired state - durations in nanoseconds are no longer read as seconds.
  - Merge - recover from interruptions and repeated losses, report skipped messages, and serve no stale bucket values.
  - Repository - unreadable files never count as missing, retention keeps the last intact set, and root preserves ownership.
  - Restore - a full quota can no longer lose a replaced stream. Mixed server versions and renamed buckets work.
  - Restore and sites - applications can redeclare their streams and consumers, which neither skip nor recopy messages.
  - Runbooks - never exceed the plan, or report success after a module failure, a lost quorum or a stalled mirror.
  - cluster_loss - the plan no longer warns that the streams it restores are lost.
  - Sites - a failover no longer mistakes a site at its connection limit for a lost one.
