---
minor_changes:
  - >-
    Every kind of warning of a backup or a restore has a word that never changes. The modules return them in
    ``warning_kinds``, and ``docs/errors.md`` explains them.
  - >-
    ``critical_warnings`` makes errors of the warnings that you list, or of all, and ``accept_warnings`` names exceptions. The
    runbooks ``backup`` and ``restore`` have the same as variables.
