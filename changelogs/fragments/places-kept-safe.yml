---
minor_changes:
  - jetstream_backup_copy - refuses a place whose newest set is from another repository, and a new place with other files.
    With ``take_over``, a new host goes on where a lost one ended.
  - jetstream_backup_copy - ``resend`` repairs damaged objects at a place.
  - jetstream_backup_prune - sets stay until the places in ``copies`` have them. The role ``backup`` names its places.
bugfixes:
  - jetstream_backup_prune - at a place, files of other people stay, and so do sets that were locked after their copy.
  - jetstream_backup_copy - pins at a place survive a new host and a timeout.
  - backup - a set of several hosts is not complete if the backup failed on one of them.
  - jetstream_backup_fetch - a run that goes on asks only for the room that it lacks. Damaged encrypted data is named as such.
