---
minor_changes:
  - The README, the tutorial and the examples use Ansible's settings for shorter output. The messages of ``backup_host`` now
    also appear with ``display_ok_hosts=false``.
