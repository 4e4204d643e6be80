---
minor_changes:
  - runbooks - the lines of a report show times as ``2026-11-22 10:15:00 UTC``. They had microseconds.
