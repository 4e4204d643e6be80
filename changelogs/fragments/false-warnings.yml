---
bugfixes:
  - restore - no longer warn with ``messages_redelivered`` about the consumer of a mirror or a sourcing stream.
  - backup - no longer warn with ``consumer_went_back`` if the stream has no message that the consumer could get again.
  - backup - an interest stream whose last message no consumer wanted no longer gets a full backup and ``continuity_broken``.
