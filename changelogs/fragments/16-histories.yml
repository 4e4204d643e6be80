---
bugfixes:
  - >-
    Incremental backups - a full backup follows when a deleted message is there again after a crash of its server, when an
    earlier increment was damaged, and when a clock went back.
  - Restores - a stream no longer counts as different because its server named a first message that was deleted.
