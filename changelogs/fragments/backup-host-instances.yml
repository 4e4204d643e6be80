---
minor_changes:
  - backup_host role - ``backup_host_instance`` installs the jobs of several clusters side by side.
  - jetstream_notify - the notification of a report names the sending host and the ``backup_host`` instance.
bugfixes:
  - >-
    backup_host role - refuse to switch an installation to another cluster and repository, which silently ended the
    first cluster's backups. ``backup_host_replace`` allows it.
  - >-
    backup_host role - a failed or interrupted run leaves the working installation. The role stages changes, and
    installs them after a successful backup. The upgrade and each change of the requirements create a new virtual
    environment, so list libraries that you installed by hand in ``backup_host_requirements``.
  - backup_host role - reject invalid ``jetstream_notifications``, and notify even if the virtual environment is broken.
  - backup_host role - name the file that a ``file`` lookup cannot read.
