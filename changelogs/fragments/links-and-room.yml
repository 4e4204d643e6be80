---
bugfixes:
  - A large message or a long list no longer closes the leafnode that it is read through.
  - Check mode of a restore foresees that a server has no room for ``max_bytes``.
  - A large V2 backup that lacks messages is found suspect.
  - jetstream_site_switch - it can write to the bucket of the other site through the link.
  - Behind a leafnode, the account and the permissions of its link are no longer taken for those of the user now and then.
