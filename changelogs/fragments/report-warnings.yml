---
bugfixes:
  - Reports lacked the warnings of modules that a runbook calls for each account.
