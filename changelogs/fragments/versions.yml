---
security_fixes:
  - On ansible-core 2.22, a password in a server address reached the log of the host. On all versions, secrets could
    appear there or with ``-vvv`` after a rejected option, in ``origin`` and ``system``, and if they contained a
    backslash. The modules now mask them themselves.
  - With ``tls_first`` and a ``ws://`` address, the login could be sent without TLS. The modules now refuse that.
minor_changes:
  - ansible-core 2.22, nats-py 2.17 and Mitogen are supported.
  - Choices ignore case, and accept the spellings of nats-server, the ``nats`` CLI and S3, such as ``work``, ``chacha``
    and ``GOVERNANCE``. ``tls_first`` accepts ``auto`` and durations.
  - "``ca_cert`` may be an intermediate authority on every Python."
bugfixes:
  - Python 3.13 refused an authority made by plain ``openssl req -x509``. A failed verification now names its reason.
  - "With nats-py 2.17, ``validate_certs: false`` refused a server without TLS."
