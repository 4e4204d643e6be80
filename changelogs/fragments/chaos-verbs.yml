---
minor_changes:
  - Every module that returns an entry for each stream has the option ``result_file``. Without it, a task warns if its
    result is larger than 1 MB.
