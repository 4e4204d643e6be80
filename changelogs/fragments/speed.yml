---
minor_changes:
  - Backups of large streams need less CPU time, also with TLS.
  - >-
    The default ``window_size`` of a backup, and the window of a restore, are fitted to the link. For that, a run with more
    than 1 MiB sends test data to its own inbox, if the user may publish there.
  - >-
    On a local connection, the modules run from the installed collection, with bytecode in ``~/.cache/natsops``.
    ``natsops_pack_modules: true`` turns that off.
  - >-
    Backups and archives of accounts take up to 32 streams with less than 16 KiB to transfer on top of ``parallel``, unless
    that is below 4.
bugfixes:
  - The backup of a large stream to a slow disk failed with servers before 2.12.5.
  - The backup of several large streams failed over a slow link, and so did a restore below 100 kB in a second.
