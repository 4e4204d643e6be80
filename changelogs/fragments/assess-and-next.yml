---
minor_changes:
  - jetstream_cluster_info - ``place`` compares the live streams with backups in an object store.
security_fixes:
  - runbooks - the commands in a report hide the address of a webhook, pasted keys, and logins in all forms of addresses.
bugfixes:
  - assess, cluster_loss - they compare the streams with backups in an object store.
  - assess - it keeps the last healthy picture while a server has its JetStream off, or does not list its streams.
  - assess - a loss that a restore or ``assess_given_up`` has accepted stays accepted in later runs.
  - assess - with a damaged last picture it says so, and still asks the accounts.
  - restore - a run with nothing to do speaks only of the streams that it compared.
  - runbooks - ``node_loss_peer``, ``evacuate_peer`` and ``salvage_peer`` work, and a missing variable is refused with its name.
  - runbooks - an empty ``-e`` no longer breaks the report.
  - runbooks - in a controller, ``next`` names what operators may launch, and only questions that its survey has.
  - progress - it is shown also if ``progress_file`` has ``~`` or a variable in it.
