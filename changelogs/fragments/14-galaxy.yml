---
minor_changes:
  - roles - each has a README with its variables, so that Galaxy shows them.
  - ansible-lint accepts a bare installation. The tarball contains the settings for the role ``controller_content``, which needs awx.awx.
