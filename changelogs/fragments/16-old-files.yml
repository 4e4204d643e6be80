---
bugfixes:
  - A restore that replaces a stream waits and tries again if the server has not yet deleted the files of the old stream.
    This happened on nats-server 2.15 with slow disks.
