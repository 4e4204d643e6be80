---
bugfixes:
  - >-
    jetstream_account_restore - a sourcing stream that release 1.2.0 had backed up with a site fence could be restored
    before its origin, and then copied all messages again.
