---
minor_changes:
  - Repositories work on file systems without symbolic links, hard links, file modes or locks, such as SMB shares and NFS without its
    lock service. Paths through ``latest`` name the newest finished set even if that link is missing.
  - backup_host role - the proxy variables in ``backup_host_environment`` now also apply to pip and to the download of nats-server. Add a
    package index that must be reached directly to ``no_proxy``.
bugfixes:
  - Errors of object stores and webhooks name a proxy that is down or refuses the request, and its HTTP status. For an object store,
    the error code is then ``store_unreachable``.
  - A prune or backup no longer fails with ``locked`` during the first interval of a continuous backup, or between two intervals.
  - backup_host role - it waits at most an hour for a running backup or another run of the role, and each command of its test has a timeout.
