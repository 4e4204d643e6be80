---
major_changes:
  - >-
    A second site. ``jetstream_site_mirror`` mirrors the streams and buckets of one site on another one, and can begin with a
    backup. ``jetstream_site_sync`` carries the positions of their consumers. ``jetstream_site_info`` proves how far the
    mirrors are behind, since a mirror itself never says that its origin is dead.
