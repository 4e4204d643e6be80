---
minor_changes:
  - The README begins with a recorded session and a quick start, and has a table from what is broken to the command that
    helps.
  - docs/inventory.md has the variables that all runbooks share, and an inventory that works. docs/README.md lists all
    guides.
  - The directory examples has five complete set-ups, for a single server, three servers, a super-cluster, operator mode
    and a controller.
  - Runbooks warn if the current directory has group_vars that Ansible does not read, because the command has no ``-i``.
