---
major_changes:
  - jetstream_account_archive - follows an account and archives what is new every few seconds. Every runbook that restores
    finds the newest increment.
