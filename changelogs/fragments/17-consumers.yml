---
minor_changes:
  - restore modules - In a cluster, a consumer that is moved to its position no longer waits ten seconds when its new leader
    does not listen yet.
