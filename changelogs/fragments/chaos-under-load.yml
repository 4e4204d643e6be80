---
bugfixes:
  - >-
    restore modules - A stream gets its subjects only at the end of its restore. Before, publishers could write into
    what a broken restore left, and the module then deleted these acknowledged messages with it.
  - >-
    jetstream_account_hold - It looks at a stream again after the trial. Before, it could overwrite the record of
    another run, or delete a stream whose server had just come back.
  - restore modules - A difference in the configuration says ``not set`` instead of ``None``.
  - jetstream_backup_metrics - It fails with ``locked`` after 30 s, instead of waiting for ever for a run that is stopped.
