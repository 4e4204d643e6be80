---
minor_changes:
  - node_loss, quorum_loss, replace_disks, salvage and scale_down roles - stop, start, copy and wipe a server that is an inventory host
    through Ansible. The host variables are ``jetstream_server_name``, ``jetstream_service`` and ``jetstream_store_dir``.
bugfixes:
  - node_loss, quorum_loss, salvage and scale_down roles - the plan and the closing message name a dead server that cannot be fenced.
  - salvage role - ``salvage_server_binary`` defaults to ``jetstream_server_binary``.
