---
bugfixes:
  - >-
    Snapshots of nats-server 2.10.0 to 2.10.20 were called damaged, so these servers could not be backed up. They are
    now checked, restored, merged and migrated. So are backups that the ``nats`` CLI made of 2.9.
  - A restore onto nats-server before 2.10.28 or 2.11.2 left a stream with ``first_seq`` empty.
