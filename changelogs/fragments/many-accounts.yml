---
minor_changes:
  - The runbooks work on four accounts at a time, and start a module once for all of them. A backup of 200 small accounts takes
    a tenth of the time. ``assess``, ``history`` and off-site copies also read or write four accounts of an object store at once.
  - The execution environment contains the compiled modules and numba's kernels, so a job no longer compiles them.
  - On Python 3.15, a module loads only the code that its run uses.
bugfixes:
  - In a repository with more than 200 accounts, an account whose directory is named after its ID was not always found by its
    name, or the other way round.
  - A module that read hundreds of accounts could run out of file descriptors.
  - If an object store denied access to one account, ``jetstream_backup_copy`` did not copy the accounts after it.
  - Runbooks that previewed or compared with an account's login failed if its password had an invisible character.
  - cluster_loss - no longer report the messages of an interest stream as lost if the stream's last message had no consumer,
    and came within 100 ms of its first.
