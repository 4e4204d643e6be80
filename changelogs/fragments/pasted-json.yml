---
minor_changes:
  - >-
    Declarations accept the output of ``nats stream info --json`` and ``nats consumer info --json``: as the option
    ``config``, in place of the options, as an entry of an account, or as a file.
bugfixes:
  - >-
    A duration in nanoseconds, such as ``ack_wait: 5000000000``, was read as seconds. It is now read as nanoseconds, or
    refused if it can be either and decides when messages or consumers are deleted.
