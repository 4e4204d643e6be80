---
bugfixes:
  - >-
    jetstream_site_switch, jetstream_site_failover - applications can declare promoted streams and consumers with their
    original configuration. Streams up to 1 GiB are promoted by a restore where that needs one. Otherwise a warning has
    the cause ``declaration_fails``.
  - >-
    jetstream_site_switch - refuses before the fence, also in check mode, if a queue would move without its only reader,
    or if the new site would reject a consumer.
  - >-
    jetstream_site_failover - a bucket with sources no longer copies old values over newer ones. Where that cannot be
    prevented, the warning names the keys.
  - >-
    jetstream_site_switch, jetstream_site_failover - a restored consumer with the deliver policy ``new`` that had
    acknowledged nothing no longer skips messages.
  - >-
    jetstream_site_mirror, jetstream_site_sync, jetstream_site_info - warn that the mirror of a queue can delete jobs of a
    consumer with ``replay_policy=original``.
