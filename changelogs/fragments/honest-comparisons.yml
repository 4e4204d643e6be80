---
bugfixes:
  - jetstream_site_failover - warns if the user may not read the messages of the origin, and then does not say that nothing is lost.
  - jetstream_site_rejoin - after a killed run, reports the right number of messages that only the returned site had. It was too high
    for a stream with gaps, and too low for one that was created again.
  - jetstream_account_recover - in an account with more than 1024 streams, waits until the old stream is really deleted.
  - assess - a picture that was saved while the repository was not mounted no longer hides a loss from later runs.
minor_changes:
  - jetstream_site_switch - compares the messages once, not twice, while it holds the publishers.
  - jetstream_stream_restore, jetstream_account_restore - warn that a server before 2.11.6 fails ``/healthz`` after the restore of a
    replicated stream, until it restarts.
