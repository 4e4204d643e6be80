---
security_fixes:
  - runbooks - a command under ``next`` marks names with ``{{`` as texts. Ansible took such a name of a stream for a template when
    the command was pasted, and whoever may create a stream chooses its name.
