---
bugfixes:
  - Restores and promotions on 2.15 no longer raise the sequence in the last ``Nats-Stream-Source`` header of an interest
    stream if its source has only skipped messages since.
