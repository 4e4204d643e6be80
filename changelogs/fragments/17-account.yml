---
minor_changes:
  - desired state - ``jetstream_account_export`` writes a live account as YAML, ``jetstream_account_diff`` compares such a file
    with the account or with a backup, and ``jetstream_account_apply`` makes the account as declared, with one plan for
    everything.
