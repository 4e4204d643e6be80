---
major_changes:
  - Event-Driven Ansible - the sources ``natsops.jetstream.watch`` and ``natsops.jetstream.advisories``, and two rulebooks that start
    runbooks. None of them changes a cluster. See docs/events.md.
  - Runbooks send their reports to a webhook, a chat or by mail if ``jetstream_notifications`` is set. The role ``notify`` sends findings.
  - The callback ``natsops.jetstream.report`` writes one HTML page about each run.
minor_changes:
  - jetstream_backup_report - the page has charts of the age, the size and the duration of the sets.
  - jetstream_backup_report - it reads a year of sets several times faster. The JSON file has the backups of the newest 14 sets, and
    of older sets only damaged backups. Each set has its ``size`` and ``oldest`` backup.
