---
minor_changes:
  - A full check with ``numba`` is twice as fast from the second run on, and needs less than half of the memory. The check in plain Python and the
    drill are faster too.
  - "``make bench`` measures a floor for each row: the least Python program that does the same work."
bugfixes:
  - node_loss, quorum_loss - ``node_loss_wait_return`` and ``quorum_loss_wait_leader`` work if they come from ``-e name=60``.
