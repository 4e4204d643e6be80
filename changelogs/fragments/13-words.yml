---
minor_changes:
  - backup and restore modules - messages and warnings are shorter. Each names the thing, the reason and the remedy.
