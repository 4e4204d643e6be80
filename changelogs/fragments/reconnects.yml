---
bugfixes:
  - Modules failed if their only address refused connections for a moment. They now try for ``connect_timeout`` seconds.
  - A signal or a lost lock could fail to end a run.
  - TLS could fail on nats-py < 2.10.
