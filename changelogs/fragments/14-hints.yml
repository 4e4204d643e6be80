---
minor_changes:
  - >-
    With ``-vvv``, the modules return ``connection``: each value that they used to connect, and where it came from.
  - >-
    If a Python library is missing, the message names the interpreter and has the command that installs the library there. After a
    long run without google-crc32c, a warning says the same.
  - jetstream_peer_remove, jetstream_peer_evacuate - ``server`` is an alias of ``peer``.
