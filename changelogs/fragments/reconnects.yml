---
bugfixes:
  - Modules failed if their only address refused connections for a moment. They now try for ``connect_timeout`` seconds.
