#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Fetch a set of backups from another place."""

DOCUMENTATION = r"""
module: jetstream_backup_fetch
short_description: Fetch a set of backups from an object store
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Brings a set that M(natsops.jetstream.jetstream_backup_copy) copied back to a directory on this host. Every module and
    playbook for backups works on this directory.
  - Compares every file with its digest. The set appears in the directory when all of it has arrived.
  - If a run is interrupted, the next one continues. Streams that have arrived are not fetched again.
  - Backups that are already here are compared with their digests. Damaged or missing ones are fetched again.
options:
  source:
    description: Address of an account's sets, such as V(s3://bucket/prefix/APP).
    type: str
    required: true
  path:
    description: Directory of the account on this host. It is created if it does not exist.
    type: path
    required: true
  set:
    description: Name of the set, or V(latest) for the newest one at the place.
    type: str
    default: latest
  before:
    description:
      - A moment, as in C(2026-11-22T10:15:00Z). Use it instead of O(set).
      - The module fetches each stream from the set that shows this moment. That can be a later set with increments.
      - So several sets can arrive, each with only some streams. Restore them with the same C(before), not with C(set).
    type: str
  as_of:
    description:
      - Read the place as it was at this moment, such as V(2026-12-20T12:00:00Z). So you get back what somebody deleted or
        changed later.
      - Needs an S3 bucket that keeps versions, and the library boto3.
    type: str
  streams:
    description: Fetch only these streams. Globs are allowed.
    type: list
    elements: str
    default: ["*"]
  exclude:
    description: Leave out these streams. Globs are allowed.
    type: list
    elements: str
    default: []
  parallel:
    description: How many streams to fetch at once.
    type: int
    default: 4
extends_documentation_fragment:
  - natsops.jetstream.attributes
  - natsops.jetstream.identity
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.store
attributes:
  check_mode:
    support: full
    details:
      - The module finds the set, opens its index and compares its size with the free room. It writes nothing.
  diff_mode:
    support: none
  idempotent:
    support: full
seealso:
  - module: natsops.jetstream.jetstream_backup_copy
  - module: natsops.jetstream.jetstream_account_restore
"""

EXAMPLES = r"""
- name: Fetch the newest set after the backup host was lost
  natsops.jetstream.jetstream_backup_fetch:
    source: s3://backups/nats/APP
    path: /var/restore/APP
    identity_file: /mnt/usb/recovery-key.txt
    store:
      endpoint: https://s3.example.net:9000
      profile: recovery

- name: Restore it
  natsops.jetstream.jetstream_account_restore:
    path: /var/restore/APP
    set: latest
"""

RETURN = r"""
path:
  description: Directory of the account.
  type: str
  returned: success
account:
  description: The account, as the address names it.
  type: str
  returned: success
set:
  description: Name of the set. With O(before), the oldest of RV(sets).
  type: str
  returned: success
sets:
  description: Names of all fetched sets, the oldest first. Only O(before) can need more than one.
  type: list
  elements: str
  returned: success
set_path:
  description: Directory of the set.
  type: str
  returned: success
streams:
  description: The fetched streams.
  type: list
  elements: str
  returned: success
size:
  description: Size of these streams in bytes.
  type: int
  returned: success
bytes:
  description: How much of that was not here yet.
  type: int
  returned: success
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_fetch import BACKUP_FETCH, backup_fetch
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Entry point."""
    run_module(BACKUP_FETCH.merge(RESULT), backup_fetch, connects=False)


if __name__ == "__main__":
    main()
