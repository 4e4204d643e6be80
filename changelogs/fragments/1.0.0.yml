---
release_summary: >-
  The first version on Galaxy. It backs up and restores streams and whole accounts, removes dead servers safely, and has a
  runbook for each kind of loss. From now on, version numbers follow semantic versioning. Every later version restores the
  backups of this one.
