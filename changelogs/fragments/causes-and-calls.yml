---
minor_changes:
  - With ``-v``, a runbook shows each module call of its plan. The README of each role lists its steps.
  - jetstream_account_restore, jetstream_site_sync - a skipped stream can have a ``cause``, a word for playbooks to test.
bugfixes:
  - >-
    A full check with numba could crash under ``MemoryDenyWriteExecute``. It now falls back to plain Python there.
    Elsewhere it uses numba's own cache, which costs about 0.6 s and 70 MiB more.
