bugfixes:
  - >-
    restore modules - A stream gets its subjects only at the end of its restore. Before, publishers could write into
    what a broken restore left, and the module then deleted these acknowledged messages with it.
  - >-
    jetstream_account_hold - It looks at a stream again after the trial. Before, it could overwrite the record of
    another run, or delete a stream whose server had just come back.
  - restore modules - A difference in the configuration says ``not set`` instead of ``None``.
