---
bugfixes:
  - Retention keeps the backup set of a lost stream after a partial restore, also on a new backup host.
  - A merge in another cluster of the same name neither releases a protected backup set nor makes the real merge skip jobs.
  - A confirmed restore uses the backup sets that its plan showed.
  - Runbooks read an off-site copy with the environment's credentials if those in ``jetstream_copies`` cannot, as 1.1.0 did.
  - Declarations accept long retention times in seconds, and saved ``nats`` CLI output beside them, as 1.1.0 did.
  - node_loss and quorum_loss restart an empty 2.10 server that does not receive the meta log.
  - On an untested ansible-core, repairs prove a server's host and user before they change it.
  - A confirmed node_loss or quorum_loss no longer stops with a parser error on ansible-core 2.16.
