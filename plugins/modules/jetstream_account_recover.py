#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Restore streams that a cluster has recreated empty."""

DOCUMENTATION = r"""
module: jetstream_account_recover
short_description: Restore streams that a cluster has recreated empty
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - After the loss of a server, the cluster recreates the streams and consumers that only this server held. They have
    the same names, but are empty. This module finds them. It replaces the streams by their backups, and moves the
    consumers to their positions in the backup.
  - It replaces a stream only if two facts prove that the cluster recreated it. The stream has the same time of
    creation as in the manifest of its backup. And its last sequence is 0, although the backup has messages.
  - It leaves all other streams alone. If such a stream has already accepted new messages, the result names it.
  - It ends the hold of M(natsops.jetstream.jetstream_account_hold), so that the streams have their subjects back.
    That module noted the held streams in C(.natsops-held), in the directory of the account's backups. This module
    restores all of them from the backup of that time, with all consumers, even if a stream is gone. It fails until
    each of these streams is whole. Then it removes the note.
  - Before it replaces a stream that was not held, it notes that stream there too, if it may write to the directory.
    Without the note, the run after a killed one reports the stream as C(absent) or C(other).
  - You can run it again at any time. It always starts from the present state of the streams.
options:
  path:
    description:
      - Directory of the account's backup. If it contains sets, the module uses the newest one (C(latest)).
        For a stream that lost messages before that set, it uses the last set that has them.
      - Or the address of its sets in an object store, such as V(s3://bucket/prefix/APP). The records of held streams are
        kept there. A wrong key or a missing object fails the module before it touches a stream.
    type: path
    required: true
  streams:
    description: Names of the streams, or globs.
    type: list
    elements: str
    default: ["*"]
  wait_timeout:
    description: Seconds to wait until the new, empty streams have a leader. Check mode does not wait.
    type: float
    default: 60.0
  placement:
    description:
      - New placement for held streams whose own placement fits no server that answers. Other streams keep their own.
      - If all servers of such a stream are gone, the module deletes it first. Without this option it leaves the
        stream as it is, and fails.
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
      - Directory for downloads from an object store, a few streams at a time.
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
  diff_mode:
    support: none
  idempotent:
    support: full
    details:
      - If the cluster recreated nothing, the module changes nothing.
seealso:
  - module: natsops.jetstream.jetstream_peer_remove
  - module: natsops.jetstream.jetstream_account_hold
"""

EXAMPLES = r"""
- name: Restore the streams that only the removed server held
  natsops.jetstream.jetstream_account_recover:
    context: production-app
    path: /var/backups/nats/APP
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
  description: The streams of the backup that are not as they were; empty if all are.
  type: list
  elements: dict
  returned: success and failure of single streams
  contains:
    stream:
      description: Name of the stream.
      type: str
    status:
      description:
        - C(restored), C(absent), C(unreachable), C(failed), C(released), C(behind) or C(other). In check mode
          C(would_restore).
        - C(released) means that the stream was held, and has its subjects back.
        - C(behind) means that the stream ends before the backup and has new messages. The module left it alone.
        - C(other) means that another stream has this name.
      type: str
    since:
      description: When the backup began. Everything that came later is lost.
      type: str
    messages:
      description: Messages in the backup.
      type: int
    last_seq:
      description: Last sequence of the backup.
      type: int
    live_seq:
      description: Last sequence of the live stream before the restore.
      type: int
    reason:
      description: Why the module left the stream alone, or why it failed.
      type: str
    backup:
      description: With C(behind) and C(other), the directory of the backup whose messages the stream lacks. Else empty.
      type: str
      version_added: 1.1.0
    on_conflict:
      description:
        - The value that M(natsops.jetstream.jetstream_stream_restore) needs for that backup. It is V(merge) if the
          stream has newer messages and can be merged, otherwise V(replace).
      type: str
      version_added: 1.1.0
consumers:
  description: Consumers that the cluster recreated on streams that it still had.
  type: list
  elements: dict
  returned: success and failure of single streams
  contains:
    stream:
      description: Name of the stream.
      type: str
    consumer:
      description: Name of the consumer.
      type: str
    status:
      description: C(moved), or C(left); in check mode C(would_move).
      type: str
    seq:
      description: The next sequence that it delivers.
      type: int
    reason:
      description: Why the module left it as it is.
      type: str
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.account_recover import RECOVER, account_recover
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Entry point."""
    run_module(RECOVER.merge(RESULT), account_recover)


if __name__ == "__main__":
    main()
