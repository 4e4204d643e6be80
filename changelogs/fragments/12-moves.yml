---
minor_changes:
  - jetstream_peer_evacuate - the module now empties a live server also before nats-server 2.15. It moves one stream after the other, and needs
    ``accounts`` for streams whose only copy is on the server. Before, it said what to do by hand.
  - jetstream_peer_evacuate - the new option ``only_copies`` moves only streams and consumers that have no copy on another server. It is for
    clusters without a spare server.
  - jetstream_peer_evacuate - the module checks the users' permissions before it changes anything, in check mode too.
  - role ``evacuate`` - before nats-server 2.15 the role now moves streams whose only copy is on the server. Before, it refused.
  - role ``backup`` and role ``restore`` - ``backup_emptied`` and ``restore_replace_confirm`` take accounts by name or by id.
bugfixes:
  - role ``salvage`` - it no longer says that a stream "is not on the disk" if ``salvage_accounts`` has the account's id.
