#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Back up one JetStream stream."""

DOCUMENTATION = r"""
module: jetstream_stream_backup
short_description: Back up a JetStream stream and its consumers
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Takes a full or incremental backup of a stream and its consumers, and writes it to a directory on the managed
    node.
  - The module is idempotent. If the stream's configuration, state and consumers match the existing backup, nothing
    is transferred.
  - The new backup is written next to the previous one and verified, and then replaces it atomically. A failed or
    interrupted run leaves the previous backup intact.
  - The C(nats) CLI can restore the directory unless it contains incremental backups.
options:
  stream:
    description: Name of the stream.
    type: str
    required: true
    aliases: [name]
  path:
    description:
      - Backup directory. If necessary, it is created with mode C(0700). Its files have mode C(0600).
      - It must be empty, or contain a backup of the same stream. It must not be a symbolic link.
      - With a URL such as V(s3://bucket/prefix/APP/safety), each run adds a new safety backup to that account's
        remote repository. These backups are not part of any backup set.
    type: path
    required: true
notes:
  - A server does not report a message that is corrupt on its disk. Version 2.15 omits the message from the snapshot,
    and older versions include the unreadable record. If the module notices this, it marks the backup as suspect and
    warns with C(backup_suspect). The next three notes list the kinds of suspicion.
  - C(missing) means that the snapshot lacks a message which the stream still had afterwards. With O(verify=quick),
    the module notices this in a small stream, or if the lost messages total more than about 5 bytes for each message
    in the stream. With O(verify=full), it asks the server about the missing messages, unless the stream has more than
    100,000 deleted sequences. A later full verification, drill or restore notices it too, unless the stream removed
    messages during the snapshot.
  - C(damaged) means that a message in a snapshot from a server before 2.15 has a wrong checksum. With
    O(verify=quick), the module notices this in a stream of up to 256 KiB. A full verification or a drill notices it
    in larger streams.
  - C(lost) means that the server itself reports lost messages in a stream with one replica. C(sequences) means that
    the stream's sequence numbers have reached 2^62, from where servers use them as markers.
  - If a stream is corrupted but does not change, the module reports it as unchanged and keeps its intact backup.
  - If the server rebuilds the stream's index, it drops the rest of a damaged block. Once the server no longer counts
    the corrupt messages, account backups warn with C(stream_went_back) until you restore those messages or accept
    their loss.
extends_documentation_fragment:
  - natsops.jetstream.accelerators
  - natsops.jetstream.progress
  - natsops.jetstream.warnings
  - natsops.jetstream.backup
  - natsops.jetstream.connection
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    details:
      - The module writes nothing and takes no snapshot.
  diff_mode:
    support: none
    details:
      - Backups have no textual representation to compare.
  idempotent:
    details:
      - The module compares the stream's state with its backup. If the stream has received messages since then, it
        is backed up again.
seealso:
  - module: natsops.jetstream.jetstream_stream_restore
  - module: natsops.jetstream.jetstream_account_backup
"""

EXAMPLES = r"""
- name: Back up the ORDERS stream
  natsops.jetstream.jetstream_stream_backup:
    servers: nats://127.0.0.1:4222
    credentials: /etc/nats/backup.creds
    stream: ORDERS
    path: /var/backups/nats/APP/ORDERS
  register: backup

- name: Show how much was backed up
  ansible.builtin.debug:
    msg: "{{ backup.messages }} messages up to {{ backup.last_seq }}, {{ backup.bytes }} bytes transferred"
"""

RETURN = r"""
stream:
  description: Name of the stream.
  type: str
  returned: success
status:
  description: V(transferred) or V(unchanged). In check mode, V(would_transfer) replaces V(transferred).
  type: str
  returned: success
suspect:
  description:
    - Evidence that the backup may be missing messages, because the server lost, corrupted or omitted them.
    - C(count) is the number of affected messages (V(0) if unknown), and C(of) is the total in the stream.
      C(sequences) lists the known sequence numbers. C(kind) and C(text) describe the problem.
    - For the C(kind) V(overwritten), both numbers count subjects. The missing ones were overwritten during the
      snapshot, and their new values could not be read.
  type: dict
  returned: when the backup is suspect
reason:
  description: Why the stream was transferred.
  type: str
  returned: when the stream was transferred
full_reason:
  description: Why the module took a full backup although O(mode) allows an incremental one.
  type: str
  returned: when the module fell back to a full backup
unproven:
  description: The ordinary removal that can hide a purge since the previous backup, as in C(ambiguous_removals) of
    M(natsops.jetstream.jetstream_backup_info).
  type: str
  returned: when a purge cannot be ruled out
  version_added: 1.4.0
new_messages:
  description: Number of messages in the incremental backup.
  type: int
  returned: when an incremental backup was taken
path:
  description: Location of the backup.
  type: str
  returned: success
format:
  description: Snapshot format, either V(V1) (a tar archive, written by servers before 2.15) or V(V2).
  type: str
  returned: success (in check mode, only if the stream is unchanged)
messages:
  description: Number of messages in the stream when the backup started, as reported by the server. O(verify=full)
    also counts the messages in the backup.
  type: int
  returned: success (in check mode, only if the stream is unchanged)
first_seq:
  description: First sequence number in the stream.
  type: int
  returned: success (in check mode, only if the stream is unchanged)
last_seq:
  description: Last sequence number in the stream.
  type: int
  returned: success (in check mode, only if the stream is unchanged)
consumers:
  description: Number of consumers in the backup.
  type: int
  returned: success (in check mode, only if the stream is unchanged)
bytes:
  description: Number of bytes transferred. V(0) if the stream is unchanged.
  type: int
  returned: success
started_at:
  description: Backup start time (RFC 3339).
  type: str
  returned: success (in check mode, only if the stream is unchanged)
started:
  description: Alias of RV(started_at).
  type: str
  returned: whenever RV(started_at) is returned, except with async or on ansible-core 2.21 and later
finished_at:
  description: Backup completion time (RFC 3339).
  type: str
  returned: success (in check mode, only if the stream is unchanged)
finished:
  description: Alias of RV(finished_at).
  type: str
  returned: whenever RV(finished_at) is returned, except with async or on ansible-core 2.21 and later
verified:
  description: Verification level that the backup passed.
  type: str
  returned: success (in check mode, only if the stream is unchanged)
warning_kinds:
  description: Stable codes of the warnings that this run raised. See C(docs/errors.md).
  type: list
  elements: str
  returned: success, or on failure with RV(error=critical_warning)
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.stream_backup import (
    STREAM_BACKUP,
    stream_backup,
)


def main():
    """Entry point."""
    run_module(STREAM_BACKUP, stream_backup)


if __name__ == "__main__":
    main()
