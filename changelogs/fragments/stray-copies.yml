---
bugfixes:
  - After a loss of disks, a stream could have an empty leader while another server had its messages. ``assess`` named
    nothing, and ``backup`` saved the empty stream. That is now the finding ``stream_copy_ahead``, and the backup fails.
  - The restore of a stream could get no answer if a server kept a copy that the cluster did not know. That is now the
    finding ``stream_left_over``. With a login of the system account, the restore clears the copy once it is saved.
  - jetstream_salvage - consumers that asked for several replicas came back with one. They now get as many as their stream.
minor_changes:
  - The modules that restore have the option ``system``, and the roles ``backup`` and ``restore`` the variables
    ``backup_system`` and ``restore_system``. The role ``restore`` also takes a directory without sets.
