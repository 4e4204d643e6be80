---
release_summary: >-
  Adds incremental and continuous backups, point-in-time restore, safety backups, encrypted off-site copies, retention, site failover,
  desired state and monitoring. It broke some playbooks for 0.1.0, so upgrade to 1.1.0.
security_fixes:
  - A server can no longer make a module publish to other subjects.
  - Output masks secrets, and escapes control characters and templates.
  - Names and symlinks in backups cannot escape ``path``.
