---
bugfixes:
  - Restores, backups and sites compare configurations as declarations do. The order of subjects, sources and filters, the time
    zone of a start time, and values that the server fills in no longer make a stream differ from its backup. A metadata key with
    an empty value now does.
