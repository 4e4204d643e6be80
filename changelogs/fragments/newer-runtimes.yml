---
bugfixes:
  - >-
    Certificates and keys in UTF-16, with indentation or on one line also load with portable builds of Python, such as those
    of uv.
  - With ``stream``, the event source ``advisories`` no longer delays an event by a minute when its rulebook restarts.
  - On ansible-core 2.22, a null character in an option no longer fails with ``Failed to log to syslog``.
