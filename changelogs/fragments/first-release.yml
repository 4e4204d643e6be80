---
release_summary: >-
  Backs up, checks and restores streams and whole accounts, in the format of the ``nats`` command line. Removes dead
  servers after it has counted the quorum. Has a runbook with a report for each kind of loss, and content for AWX.
