---
bugfixes:
  - A cluster could be ``ok`` although a server did not list its streams in time.
