---
bugfixes:
  - A ``safety_path`` beside the backups, such as ``~/nats-safety`` beside ``~/nats-backup``, is no longer refused as inside the
    repository.
