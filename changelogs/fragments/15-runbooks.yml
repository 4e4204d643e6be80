---
minor_changes:
  - The role ``backup`` copies new sets to the places in ``backup_copies``.
  - The roles ``restore``, ``cluster_loss``, ``verify`` and ``drill`` take backups from an object store. They make a
    temporary copy and remove it.
  - The repository credential of a controller can name places for copies, their login and the key that opens them.
  - The role ``assess`` looks at backups in an object store, too.
