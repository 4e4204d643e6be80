---
minor_changes:
  - restore - A restored work queue or interest stream may lack messages that its consumers had acknowledged before the
    backup, if the stream of the backup kept them.
