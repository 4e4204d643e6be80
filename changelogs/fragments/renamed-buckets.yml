---
bugfixes:
  - jetstream_stream_restore - a key-value or object bucket that is restored under another bucket's name gets the subjects of that
    name, also in its messages, consumers and object metadata. Clients could not read it before.
