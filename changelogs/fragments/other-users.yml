---
bugfixes:
  - A file or directory that cannot be read no longer counts as missing, unfinished or damaged. A restore took an older set
    if the newest one belonged to root. Modules now fail with ``file_refused``, and name the file and its owner.
  - What root writes into the repository, or another directory, of a user now belongs to that user.
  - Safety backups work for a user without a writable home, and below directories that the user may not list.
  - jetstream_backup_fetch - a local copy that is damaged or incomplete is fetched again.
  - jetstream_site_failover, jetstream_site_rejoin, jetstream_site_switch - ``safety_path`` defaults to ``NATSOPS_SAFETY_PATH``.
  - An AWS profile with static keys works without boto3 again.
  - A ``credential_process`` or a plugin of age can no longer wait for ever, or ask on the terminal.
