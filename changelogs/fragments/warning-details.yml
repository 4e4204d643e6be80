---
minor_changes:
  - >-
    Every module and every report has ``warning_details``: the code, cause, account, stream, consumer and sequence range of
    each warning. A warning that listed several streams or consumers is now one for each.
bugfixes:
  - >-
    Similar warnings were joined into false ones, such as "sequences 1 to 9 to 16 to 100". Up to three are now printed in
    full. Of more, the first is printed with a count of the others.
  - The report of ``state`` lacked the warnings of a plan with deletions, and those that arose while the plan was applied.
  - A failed restore did not print the warnings about the stream that it put back.
