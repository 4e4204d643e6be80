#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keep publishers off streams whose only copy is lost."""

DOCUMENTATION = r"""
module: jetstream_account_hold
short_description: Keep publishers off streams whose only copy is lost
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Use this module just before M(natsops.jetstream.jetstream_peer_remove). After the removal, the cluster recreates
    the streams that only the dead server held. They are empty, and would accept messages at once, with sequences from
    1. Then a backup could only replace them if these messages were lost.
  - The module takes the subjects of these streams away, if there is a backup of them. So publishers still get errors
    until M(natsops.jetstream.jetstream_account_recover) has restored the streams with their subjects.
  - Some minutes after the loss of a server, the cluster does not update its streams any more. Then the module deletes
    these streams and recreates them, empty and without publishers. This gives up their data on the disk of the dead
    server. The module does the same with streams for which it uses O(placement).
  - Before it deletes a stream, the module proves that it can create a new one. The servers that answer must fit its
    placement, and the limits of the account must allow it. The module also creates a trial stream with the same
    configuration, and deletes it again. If this fails, it leaves the stream as it is, and returns the reason.
  - Before it changes a stream, the module notes the configuration of the stream and its consumers in
    C(.natsops-held), in the directory of the account's backups. M(natsops.jetstream.jetstream_account_recover)
    restores all streams in this note, and fails until it has. If a run is killed, the next one completes it.
  - The module leaves streams alone if any server answers for them, or if they have more than one replica.
options:
  path:
    description:
      - Directory of the account's backup. If it contains sets, the module uses the newest one (C(latest)).
      - Or the address of its sets in an object store, such as V(s3://bucket/prefix/APP). The records of held streams are
        kept there. A wrong key or a missing object fails the module before it touches a stream.
    type: path
    required: true
  streams:
    description: Names of the streams, or globs.
    type: list
    elements: str
    default: ["*"]
  placement:
    description:
      - New placement for streams whose own placement fits no server that answers. Other streams keep their own.
    type: dict
    suboptions:
      cluster:
        description: Name of the cluster.
        type: str
      tags:
        description: Tags that a server must have.
        type: list
        elements: str
  temp_path:
    description:
      - Directory for the manifests from an object store.
      - By default the system's directory for temporary files.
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
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The module makes all checks that change nothing. It creates no trial stream. The result and a warning name
        each stream that a real run would delete.
      - Whether a stream has to be deleted depends on the time since the loss. So a real run later can delete more
        streams.
  diff_mode:
    support: none
  idempotent:
    support: full
    details:
      - The module leaves a stream alone if its subjects are already taken away.
seealso:
  - module: natsops.jetstream.jetstream_account_recover
"""

EXAMPLES = r"""
- name: Hold the streams that only the dead server held
  natsops.jetstream.jetstream_account_hold:
    context: production-app
    path: /var/backups/nats/APP

- name: Hold streams whose placement fits only servers of a lost zone
  natsops.jetstream.jetstream_account_hold:
    context: production-app
    path: /var/backups/nats/APP
    placement:
      tags: [zone:b]
"""

RETURN = r"""
path:
  description: Directory of the backup that the module used.
  type: str
  returned: success
account:
  description: Name of the account.
  type: str
  returned: success
streams:
  description:
    - Streams in the backup for which no server answers. Also streams that an earlier run deleted and did not
      recreate.
  type: list
  elements: dict
  returned: success
  contains:
    stream:
      description: Name of the stream.
      type: str
    status:
      description: C(held) or C(failed); in check mode C(would_hold).
      type: str
    reason:
      description: Why it failed, or why the stream is deleted.
      type: str
    deleted:
      description:
        - Whether the module deleted the stream and recreated it empty. In check mode, whether a real run would.
      type: bool
    placement:
      description: The new placement of the stream, if it is O(placement) and not its own.
      type: dict
duration:
  description: Seconds the module took.
  type: float
  returned: always
error:
  description: Stable word for what went wrong, see docs/errors.md.
  type: str
  returned: failure
err_code:
  description: JetStream's error code.
  type: int
  returned: failure, if JetStream gave one
warning_details:
  description:
    - Each warning with C(code), C(cause), C(account), C(stream), C(consumer), C(origin), C(first_seq), C(last_seq),
      C(messages) and C(msg). The page docs/errors.md explains them.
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
