#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keep publishers off streams whose only copy is lost."""

DOCUMENTATION = r"""
module: jetstream_account_hold
short_description: Block publishers on JetStream streams whose only replica is lost
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Puts the streams that existed only on a dead server on hold, so that they accept no messages until they are
    restored.
  - Run it immediately before M(natsops.jetstream.jetstream_peer_remove). After the peer removal, the cluster
    recreates these streams empty. Without a hold, they accept messages from sequence 1, and replacing them with a
    backup would lose those messages.
  - The module removes the subjects and sources from each affected stream that has a backup. Publishers receive
    errors until M(natsops.jetstream.jetstream_account_recover) restores the streams and their subjects.
  - A few minutes after a server is lost, the cluster can no longer update that server's streams. The module then
    deletes them and recreates them empty, with publishers blocked. B(This abandons their data on the dead server's
    disk.) That includes streams that are already on hold. Streams to which O(placement) applies are recreated in the
    same way.
  - After a cluster was renamed, the peer removal does not recreate the streams that are older than the new name. Run
    the module again until it has recreated them.
  - Changes since the backup are kept. After a crash, the cluster hides the configuration of the server's streams for
    up to 4 minutes. If it differs from the last known one, the module waits, except in check mode.
  - Before deleting a stream, the module confirms that it can be recreated. The reachable servers must satisfy its
    placement, and the account limits must allow it. The module also creates and deletes a probe stream with the
    same configuration. If a check fails, it leaves the stream unchanged and returns the reason.
  - Before modifying a stream, the module records the stream and consumer configurations in C(.natsops-held), in the
    account's backup directory. M(natsops.jetstream.jetstream_account_recover) restores every recorded stream, and
    fails as long as any remains unrestored. If a run is interrupted, the next run completes it.
  - Streams that respond on any server, or that have more than one replica, are not modified.
options:
  path:
    description:
      - Account backup directory. If it contains backup sets, the module uses the newest one (C(latest)).
      - Can also be an object store URL, such as V(s3://bucket/prefix/APP). The hold records are then stored there.
        If the key is wrong or an object is missing, the module fails before it modifies any stream.
    type: path
    required: true
  streams:
    description: Names or glob patterns of the streams to include.
    type: list
    elements: str
    default: ["*"]
  placement:
    description:
      - New placement for streams whose current placement matches no reachable server. Other streams keep their
        placement.
  last_picture:
    description:
      - The saved cluster state, as in M(natsops.jetstream.jetstream_account_recover). If it has the current
        configuration of a changed stream, the module need not wait for the cluster to list it.
    type: path
    version_added: 1.3.0
  temp_path:
    description:
      - Directory for manifests downloaded from an object store.
      - Defaults to the system temporary directory.
    type: path
    version_added: 1.2.0
  store:
    version_added: 1.2.0
  identity_file:
    version_added: 1.2.0
  identity_command:
    version_added: 1.2.0
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.connection
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
  - natsops.jetstream.placement
attributes:
  check_mode:
    details:
      - The module runs all read-only checks, but creates no probe stream. The result and a warning list each stream
        that would be deleted.
      - Whether a stream must be deleted depends on how long the server has been down. A later run can therefore
        delete more streams than check mode predicted.
  diff_mode:
    support: none
  idempotent:
    details:
      - A stream whose subjects have already been removed is left unchanged.
seealso:
  - module: natsops.jetstream.jetstream_account_recover
"""

EXAMPLES = r"""
- name: Block publishers on the streams that existed only on the dead server
  natsops.jetstream.jetstream_account_hold:
    context: production-app
    path: /var/backups/nats/APP

- name: Block publishers and move streams out of a lost zone
  natsops.jetstream.jetstream_account_hold:
    context: production-app
    path: /var/backups/nats/APP
    placement:
      tags: [zone:b]
"""

RETURN = r"""
path:
  description: Location of the backup that was used.
  type: str
  returned: success
account:
  description: Name of the account.
  type: str
  returned: success
streams:
  description:
    - Backed-up streams for which no server responds, and streams that an earlier run deleted but did not recreate.
  type: list
  elements: dict
  returned: success
  contains:
    stream:
      description: Name of the stream.
      type: str
    status:
      description: V(held) or V(failed). In check mode, V(would_hold) replaces V(held).
      type: str
    expired:
      description: Number of backed-up messages that have expired by C(max_age) or their TTL.
      type: int
      returned: in check mode, if there are any
      version_added: 1.3.0
    expired_estimated:
      description: Whether that number is an estimate, as for an object store or a stream above 32 MiB.
      type: bool
      returned: in check mode, if true
      version_added: 1.3.0
    expires_at:
      description: When the last backed-up message expires.
      type: str
      returned: in check mode, if that is within an hour, or with the warning C(expires_soon)
      version_added: 1.3.0
    changes:
      description: Changes to the configuration and the consumers since the backup. The recovery keeps them.
      type: list
      elements: str
      version_added: 1.3.0
    changes_complete:
      description: False if the cluster does not list the stream's configuration yet, so there may be more changes.
      type: bool
      version_added: 1.3.0
    reason:
      description: Why the hold failed, or why the stream must be deleted.
      type: str
    deleted:
      description:
        - Whether the stream was deleted and recreated empty. In check mode, whether it would be.
      type: bool
    placement:
      description: New placement of the stream, if O(placement) was applied.
      type: dict
duration:
  description: Module run time, in seconds.
  type: float
  returned: always
error:
  description: Stable error code. See C(docs/errors.md).
  type: str
  returned: on failure
err_code:
  description: JetStream API error code.
  type: int
  returned: on failure, if JetStream returned an error code
warning_details:
  description:
    - The warnings as structured data. Each entry has C(code), C(cause), C(account), C(stream), C(consumer),
      C(origin), C(first_seq), C(last_seq), C(messages) and C(msg). See C(docs/errors.md).
  type: list
  elements: dict
  returned: unless Ansible rejects the options
  version_added: 1.2.0
"""

from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import python  # noqa: F401 - first  # pylint: disable=unused-import
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.account_hold import HOLD, account_hold
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Entry point."""
    run_module(HOLD.merge(RESULT), account_hold)


if __name__ == "__main__":
    main()
