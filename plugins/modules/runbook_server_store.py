#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Wipe, copy or read the store directory of a server."""

DOCUMENTATION = r"""
module: runbook_server_store
short_description: Wipe, copy or read a server's JetStream store directory
version_added: 1.2.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Internal. Used only by this collection's roles, and may change in any release.
  - Runs on a nats-server host and requires no additional libraries. Only O(operation=delete) deletes data.
options:
  operation:
    description: >-
      V(wipe) moves the data aside, V(copy) copies it next to the store, and V(read) returns a batch of files.
      V(delete) and V(measure) were added in 1.3.0. They delete the data, and return its size.
    type: str
    required: true
    choices: [wipe, delete, copy, read, measure]
  store_dir:
    description: The store directory from the inventory. It must match O(reported).
    type: str
  reported:
    description: The store directory reported by the server. Required to wipe, delete or copy.
    type: str
  first:
    description: Index of the first file to read. If omitted, O(operation=read) returns only RV(fingerprint).
    type: int
extends_documentation_fragment:
  - natsops.jetstream.attributes.full
attributes:
  check_mode:
    details:
      - Check mode validates the directory and the free space.
  diff_mode:
    support: N/A
  idempotent:
    support: N/A
"""

EXAMPLES = r"""
- name: Copy a server's store directory
  natsops.jetstream.runbook_server_store:
    operation: copy
    reported: /var/lib/nats/jetstream
"""

RETURN = r"""
store:
  description: The resolved path to the store directory.
  type: str
  returned: success
target:
  description: The directory that the data was moved or copied to. Empty if there was nothing to wipe.
  type: str
  returned: when O(operation=wipe) or O(operation=copy)
fingerprint:
  description: A string that changes with every write to the store.
  type: str
  returned: when O(operation=read)
content:
  description: A batch of store files, as a Base64-encoded tar.gz archive.
  type: str
  returned: with O(first)
next:
  description: The O(first) value for the next batch. V(null) after the last batch.
  type: int
  returned: with O(first)
size:
  description: Size of the store, in bytes.
  type: int
  returned: when O(operation=measure)
  version_added: 1.3.0
free:
  description: Free space on its disk, in bytes.
  type: int
  returned: when O(operation=measure)
  version_added: 1.3.0
total:
  description: Size of its disk, in bytes.
  type: int
  returned: when O(operation=measure)
  version_added: 1.3.0
old_stores:
  description: The directories that wipes have left.
  type: list
  elements: str
  returned: when O(operation=measure)
  version_added: 1.3.0
duration:
  description: Module run time, in seconds.
  type: float
  returned: always
error:
  description: Stable error code. See C(docs/errors.md).
  type: str
  returned: failure
"""

from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import python  # noqa: F401 - first  # pylint: disable=unused-import
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.runbook_server_store import (
    SERVER_STORE,
    operate,
)


def main():
    """Entry point."""
    run_module(SERVER_STORE, operate, connects=False)


if __name__ == "__main__":
    main()
