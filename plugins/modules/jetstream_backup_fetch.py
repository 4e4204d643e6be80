#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Fetch a set of backups from another place."""

DOCUMENTATION = r"""
module: jetstream_backup_fetch
short_description: Download a JetStream backup set from an object store
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Downloads an off-site copy made by M(natsops.jetstream.jetstream_backup_copy) to a directory on the managed
    node. All backup modules and playbooks can use that directory.
  - Every file is verified against its checksum. The backup set becomes visible only when the download is complete.
  - After an interruption, the next run resumes and skips the streams that were already downloaded.
  - The module is idempotent. It verifies the checksums of existing local backups, and downloads only those that are
    damaged or missing.
  - Merge logs, pins, and verification and drill results are also transferred, even if no backup set is new.
options:
  source:
    description: URL of the account's backup sets, such as V(s3://bucket/prefix/APP).
    type: str
    required: true
  path:
    description: Account directory on the managed node. It is created if it does not exist.
    type: path
    required: true
  set:
    description: Name of the backup set, or V(latest) for the newest set in the object store.
    type: str
    default: latest
  before:
    description:
      - Target time for a point-in-time restore, such as V(2026-11-22T10:15:00Z). Use it instead of O(set).
      - Each stream is downloaded from the backup set that covers this time, which can be a later set with
        incremental backups.
      - The download can therefore consist of several partial sets. Restore them with the same
        O(natsops.jetstream.jetstream_account_restore#module:before) value, not by set name.
    type: str
  as_of:
    description:
      - Read the object store as it was at this point in time, such as V(2026-12-20T12:00:00Z). Use it to recover
        backups that were later deleted or overwritten.
      - Requires C(boto3) and an S3 bucket with versioning enabled.
    type: str
  streams:
    description: Names or glob patterns of the streams to download.
  parallel:
    description: Number of streams to download concurrently.
    type: int
    default: 4
extends_documentation_fragment:
  - natsops.jetstream.streams
  - natsops.jetstream.attributes.full
  - natsops.jetstream.identity
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.store
attributes:
  check_mode:
    details:
      - The module locates the backup set, reads its index and checks for enough free space. It writes nothing.
  diff_mode:
    support: none
seealso:
  - module: natsops.jetstream.jetstream_backup_copy
  - module: natsops.jetstream.jetstream_account_restore
"""

EXAMPLES = r"""
- name: Download the newest backup set after losing the backup host
  natsops.jetstream.jetstream_backup_fetch:
    source: s3://backups/nats/APP
    path: /var/restore/APP
    identity_file: /mnt/usb/recovery-key.txt
    store:
      endpoint: https://s3.example.net:9000
      profile: recovery

- name: Restore the downloaded backup set
  natsops.jetstream.jetstream_account_restore:
    path: /var/restore/APP
    set: latest
"""

RETURN = r"""
path:
  description: Local account directory.
  type: str
  returned: success
account:
  description: Account name, taken from O(source).
  type: str
  returned: success
set:
  description: Name of the backup set. With O(before), the oldest set in RV(sets).
  type: str
  returned: success
sets:
  description: Names of all downloaded backup sets, oldest first. There can be more than one only with O(before).
  type: list
  elements: str
  returned: success
set_path:
  description: Local directory of the backup set.
  type: str
  returned: success
streams:
  description: Downloaded streams.
  type: list
  elements: str
  returned: success
size:
  description: Total size of these streams, in bytes.
  type: int
  returned: success
bytes:
  description: Number of bytes in RV(size) that were not already present locally.
  type: int
  returned: success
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_fetch import BACKUP_FETCH, backup_fetch
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Entry point."""
    run_module(BACKUP_FETCH.merge(RESULT), backup_fetch, connects=False)


if __name__ == "__main__":
    main()
