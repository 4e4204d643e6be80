#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Make full backups from backups with increments."""

DOCUMENTATION = r"""
module: jetstream_backup_merge
short_description: Consolidate incremental JetStream backups into full backups
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Consolidates a full backup and its incremental backups into a new full backup. The module requires no NATS
    server and does not modify the source backups.
  - The result can be restored with the C(nats) CLI, using C(nats backup restore).
  - With O(before), the result is a point-in-time backup, with the messages, configuration and consumers as of that
    time.
  - O(dest) is created atomically. Backups that need no consolidation are hard-linked into it, or copied if it is on
    another file system.
options:
  path:
    description:
      - Directory of a stream backup, a backup set or an account. If the account has backup sets, the newest set is
        the default.
    type: path
    required: true
  dest:
    description:
      - Output directory for the full backups. It must be absent or empty, unless it already contains the result of
        the same task. For a single stream backup, it becomes that stream's backup directory.
    type: path
    required: true
  streams:
    description: Names or glob patterns of the streams to consolidate.
  before:
    description:
      - Point in time that the result represents, such as V(2026-11-27T10:15:00.5Z).
      - If this time falls between two incremental backups, the result contains the backed-up messages up to that
        time. It may include messages deleted between the two backups. Messages both published and removed between
        them are missing. RV(streams[].moment) reports the times of both backups.
    type: str
  format:
    description:
      - Format of the new snapshot files. All server versions can restore V(V1). V(V2) requires nats-server 2.15 or
        later.
      - V(auto) keeps the format of each backup. The other values also convert backups without incremental backups,
        including those of the C(nats) CLI.
      - The C(nats) CLI cannot restore a memory stream from V(V1), but this collection can.
    type: str
    choices: [auto, V1, V2]
    default: auto
notes:
  - The module can copy a snapshot from nats-server 2.15 without noticing that the server left out a corrupt message.
    A full verification or a restore of the result names that message.
extends_documentation_fragment:
  - natsops.jetstream.accelerators
  - natsops.jetstream.streams
  - natsops.jetstream.attributes.full
  - natsops.jetstream.progress
  - natsops.jetstream.result
attributes:
  check_mode:
    details:
      - The module reads and verifies the backups, but writes nothing.
  diff_mode:
    support: none
seealso:
  - module: natsops.jetstream.jetstream_account_backup
  - module: natsops.jetstream.jetstream_account_restore
"""

EXAMPLES = r"""
- name: Consolidate the newest backup set for a restore with the nats CLI
  natsops.jetstream.jetstream_backup_merge:
    path: /var/backups/nats/APP
    dest: /var/restore/APP

- name: Create a point-in-time backup of ORDERS for a server before 2.15
  natsops.jetstream.jetstream_backup_merge:
    path: /var/backups/nats/APP
    dest: /var/restore/orders
    streams: [ORDERS]
    before: "2026-11-27T10:15:00.5Z"
    format: V1
"""

RETURN = r"""
path:
  description: Source directory.
  type: str
  returned: success
dest:
  description: Directory that contains the full backups.
  type: str
  returned: success
streams:
  description: Per-stream results, sorted by name.
  type: list
  elements: dict
  returned: success
  contains:
    stream:
      description: Name of the stream.
      type: str
    status:
      description: V(merged) if the backup was consolidated, V(copied) if it needed no consolidation, or
        V(unchanged) if an earlier run created it.
      type: str
    source:
      description: Directory of the source backup.
      type: str
    path:
      description: Directory of the new backup.
      type: str
    format:
      description: Snapshot format, V(V1) or V(V2).
      type: str
    messages:
      description: Number of messages.
      type: int
    bytes:
      description: Size of the stream in bytes.
      type: int
    first_seq:
      description: First sequence number.
      type: int
    last_seq:
      description: Last sequence number.
      type: int
    moment:
      description:
        - For a backup chain, the recovery points C(from) and C(to) that enclose the resulting state. If C(exact) is
          V(true), they are equal and the state is exact.
      type: dict
duration:
  description: Module run time, in seconds.
  type: float
  returned: always
error:
  description: Stable error code. See C(docs/errors.md).
  type: str
  returned: on failure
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_merge import BACKUP_MERGE, backup_merge
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Entry point."""
    run_module(BACKUP_MERGE.merge(RESULT), backup_merge, connects=False)


if __name__ == "__main__":
    main()
