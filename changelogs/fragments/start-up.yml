---
minor_changes:
  - Modules start faster, especially on Python 3.9 to 3.12. Runbooks on a local connection start fewer processes.
