bugfixes:
  - >-
    restore modules - A stream gets its subjects only at the end of its restore. Before, publishers could write into
    what a broken restore left, and the module then deleted these acknowledged messages with it.
