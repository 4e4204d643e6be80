---
minor_changes:
  - >-
    Every module ends with one sentence that is visible without ``-v``: what it did, how much, how long it took, and
    what it left out. The same text is in ``msg``. In check mode it says what a run would do. The runbooks print their
    report instead.
