---
bugfixes:
  - >-
    Certificates and keys in UTF-16, with indentation or on one line also load with portable builds of Python, such as those
    of uv.
