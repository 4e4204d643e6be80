---
bugfixes:
  - Modules that use the credentials of an account failed with ``protocol_error`` some minutes after the only server of a consumer had
    died. The server then lists the consumer without its name. It now counts as missing.
  - A stream whose servers are all offline counts as missing. The server lists it with 0 messages, and the modules took that for true.
