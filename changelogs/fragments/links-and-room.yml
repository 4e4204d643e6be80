---
bugfixes:
  - A large message or a long list no longer closes the leafnode that it is read through.
  - Check mode of a restore foresees that a server has no room for ``max_bytes``.
  - A large V2 backup that lacks messages is found suspect.
  - jetstream_site_switch - it can write to the bucket of the other site through the link.
