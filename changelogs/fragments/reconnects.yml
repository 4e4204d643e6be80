---
bugfixes:
  - Modules failed if their only address refused connections for a moment, as a port-forward or a load balancer does.
    They now try again for ``connect_timeout`` seconds, at their start and after each loss of the connection.
