---
bugfixes:
  - A replacement with ``safety_backup=false`` was refused if the user may not take snapshots.
