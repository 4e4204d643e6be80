---
major_changes:
  - >-
    Two sites can take over from each other. ``jetstream_site_failover`` promotes the mirrors of a standby site after the
    loss of the other one. ``jetstream_site_switch`` does it without loss while both live. ``jetstream_site_rejoin`` makes
    a site that has returned the standby site, and saves what only it had. Both sites never take messages at the same time.
