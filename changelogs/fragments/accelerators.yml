---
minor_changes:
  - The role ``backup_host`` and ``execution-environment.yml`` install ``cramjam`` and ``numba`` if pip finds their wheels,
    and otherwise continue without them. They need about 300 MB of disk space. On an offline host, add their wheels to the
    ``--find-links`` directory.
bugfixes:
  - Compiled code is now also cached if the home directory is group-writable, as in execution environments. The cache is then
    in the private directory ``/var/tmp/natsops-<uid>``.
