#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Make full backups from backups with increments."""

DOCUMENTATION = r"""
module: jetstream_backup_merge
short_description: Make full backups from backups with increments
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Writes a backup and its increments as one full backup. It needs no server, and does not change the backups that it reads.
  - The C(nats) command line can restore the result, with C(nats backup restore).
  - The result can be of an earlier moment. It then has the messages, the configuration and the consumers of that moment.
  - The directory O(dest) appears when all of it is written. Backups without increments are linked into it, or copied to
    another file system.
options:
  path:
    description:
      - Directory of the backup of one stream, of a set, or of an account. Of an account with sets, the module takes the
        newest set.
    type: path
    required: true
  dest:
    description:
      - Directory of the full backups. It must not exist yet, or be empty. For the backup of one stream, it becomes the
        directory of that stream.
    type: path
    required: true
  streams:
    description: Merge only these streams. Globs are allowed.
    type: list
    elements: str
    default: ["*"]
  exclude:
    description: Leave out these streams. Globs are allowed.
    type: list
    elements: str
    default: []
  before:
    description:
      - A moment, such as V(2026-11-27T10:15:00.5Z). The result is as the streams were then.
      - If the moment lies between two increments, a stream gets the archived messages up to the moment. Messages that were
        deleted between these increments may still be there. Those that came and went are missing.
        The return value C(moment) names both increments.
    type: str
  format:
    description:
      - Format of the new archives. Servers of every version restore V(V1). Only version 2.15 and newer restore V(V2).
      - V(auto) keeps the format of each backup.
    type: str
    choices: [auto, V1, V2]
    default: auto
extends_documentation_fragment:
  - natsops.jetstream.attributes
  - natsops.jetstream.progress
  - natsops.jetstream.result
attributes:
  check_mode:
    support: full
    details:
      - The module reads and checks everything, and writes nothing.
  diff_mode:
    support: none
  idempotent:
    support: full
seealso:
  - module: natsops.jetstream.jetstream_account_backup
  - module: natsops.jetstream.jetstream_account_restore
"""

EXAMPLES = r"""
- name: Make a directory that the nats command line can restore
  natsops.jetstream.jetstream_backup_merge:
    path: /var/backups/nats/APP
    dest: /var/restore/APP

- name: The orders as they were before a wrong deployment, for an older server
  natsops.jetstream.jetstream_backup_merge:
    path: /var/backups/nats/APP
    dest: /var/restore/orders
    streams: [ORDERS]
    before: "2026-11-27T10:15:00.5Z"
    format: V1
"""

RETURN = r"""
path:
  description: Directory that was read.
  type: str
  returned: success
dest:
  description: Directory of the full backups.
  type: str
  returned: success
streams:
  description: The streams, sorted by name.
  type: list
  elements: dict
  returned: success
  contains:
    stream:
      description: Name of the stream.
      type: str
    status:
      description: V(merged), V(copied) if the backup has no increments, or V(unchanged) if an earlier run made it.
      type: str
    source:
      description: Directory of the backup that was read.
      type: str
    path:
      description: Directory of the new backup.
      type: str
    format:
      description: V(V1) or V(V2).
      type: str
    messages:
      description: Number of messages.
      type: int
    bytes:
      description: Size of the stream in bytes.
      type: int
    first_seq:
      description: First sequence.
      type: int
    last_seq:
      description: Last sequence.
      type: int
    moment:
      description:
        - For a backup with increments, the moments C(from) and C(to) that the state lies between. If C(exact) is true, it
          is the state of one moment, and both are equal.
      type: dict
duration:
  description: Seconds the module took.
  type: float
  returned: always
error:
  description: Stable word for what went wrong, see docs/errors.md.
  type: str
  returned: failure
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_merge import BACKUP_MERGE, backup_merge
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Entry point."""
    run_module(BACKUP_MERGE.merge(RESULT), backup_merge, connects=False)


if __name__ == "__main__":
    main()
