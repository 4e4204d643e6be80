---
release_summary: Runs the playbooks of 0.1.0 and 1.0.0, and reads everything that they stored. See ``docs/upgrading.md``.
minor_changes:
  - Add merge restores, consistent backups, diskless backup hosts, Kubernetes repairs and the evacuation of several servers.
  - Detect diverged replicas and misspelled variables.
  - Lists, times, durations and sizes have one syntax everywhere.
  - Transfers adapt to the link, and local modules start faster.
breaking_changes:
  - From 0.1.0 - replacing a stream without a safety backup, and overwriting or pruning the last backup of a lost stream, need an option.
  - From 1.0.0 - the backup playbook defaults to full backups, and only warns about lost streams.
  - Upgrade all hosts that share a repository or a site together.
security_fixes:
  - Templates in an exported description ran when the file was loaded as variables. Export again.
bugfixes:
  - AWX - jobs and off-site copies work in the execution environment.
  - Backup - fix failures with slow links, slow disks, leafnodes, empty streams and memory consumers.
  - Desired state - consumer changes cannot silently lose messages, and each account gets only its own declarations.
  - Input - honor spaces in lists, the inventory's backup host and the URL of a context. Reject names that YAML altered.
  - Off-site copies - a new host, retention or rekeying cannot destroy the last intact copy. Rekey if one entry had two SSH keys.
  - Repair - fail if a second server dies or empty servers form their own cluster.
  - Restore - detect missing messages, preserve consumer and source positions, and keep applications from racing a replacement.
  - Sites - mirrors keep unprocessed jobs, deleted messages stay deleted, and the fence stops consumers. Run ``site_setup`` once.
known_issues:
  - Before nats-server 2.15, an R1 sourcing stream can skip messages while it is evacuated.
