---
security_fixes:
  - Export - a template in a description ran on the controller if a playbook loaded the file as variables. It has the tag ``!unsafe`` now. Export again.
minor_changes:
  - Declarations, contexts, credentials, certificates and keys may be in UTF-16, or indented. A refusal names the line, the cause and the remedy.
  - A file of declarations may have several documents.
bugfixes:
  - Declarations - a directory's ``.json`` and ``.YML`` files were left out without a word. They count now, and a warning names other files.
  - Declarations - YAML changed names and texts such as ``true``, ``0`` or ``1.10``. A lone ``-`` or an unquoted ``>`` made a wrong subject.
  - The role ``state`` could give an account the declarations of other accounts, if it had no file ``<account>.yml``.
  - Copies - of two SSH keys in one entry of ``recipients``, only the first could open the copies. ``jetstream_backup_rekey`` adds the second.
  - Copies - ``%20`` in a ``file://`` address made a directory of that name. It means a space now, unless that directory exists.
  - A context with ``URL`` in capitals connected to 127.0.0.1.
