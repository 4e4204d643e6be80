---
release_summary: >-
  Adds increments, copies in object stores, a second site, desired state and monitoring. It broke some programs for
  0.1.0, so upgrade to 1.1.0 at once.
major_changes:
  - Increments and the playbook ``archive`` shorten a loss to seconds. A restore can go to any of their moments.
  - Copies in S3, Google, Azure, a directory or a JetStream object store, with encryption and locks.
  - Runbooks for a second site, with proven lag, switch, failover and failback.
  - Streams, buckets and consumers as YAML, with export, diff and apply.
  - Retention rules and pins, hooks, notifications, metrics, event sources and an inventory plugin.
  - A replaced stream gets a safety backup, and comes back if its restore fails.
  - Runbooks compare streams with the backups and the last picture, and report lost messages.
security_fixes:
  - Names from a server or a file can no longer lead outside of ``path``, and links in a backup are not followed.
  - A server can no longer make a module publish on other subjects with the user's rights.
  - Messages and reports hide pasted secrets, and escape control characters and templates.
