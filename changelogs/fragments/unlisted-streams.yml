---
bugfixes:
  - A cluster could be ``ok`` although a server did not list its streams in time. That is now the warning
    ``streams_not_listed``.
