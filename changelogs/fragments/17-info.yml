---
minor_changes:
  - >-
    jetstream_info - Returns the streams of the account with their configuration and state, and their consumers. To ask
    only for the account, as before, set ``streams=[]``.
