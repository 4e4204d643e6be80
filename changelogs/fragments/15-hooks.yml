---
major_changes:
  - >-
    Runbooks run commands of yours before and after they act, and before and after copies and the removal of old sets. Set
    ``jetstream_hooks``, see docs/hooks.md.
