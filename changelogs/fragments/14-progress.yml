---
major_changes:
  - Modules that take long show their progress, as one line on a terminal and as a line every ten seconds in a log. ``progress`` and
    ``progress_file`` change that.
minor_changes:
  - runbooks - the report comes last and line by line, so that a command in it can be pasted. A refusal is one sentence. Runs have about
    half as many tasks.
  - New module ``jetstream_info`` shows the server and the account behind a connection.
