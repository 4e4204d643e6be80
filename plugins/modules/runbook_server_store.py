#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Wipe, copy or read the store directory of a server."""

DOCUMENTATION = r"""
module: runbook_server_store
short_description: Wipe, copy or read the store directory of a server
version_added: 1.2.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Internal. Only the roles of this collection use it, and it may change with them.
  - Runs on the host of a nats-server, and needs no library there. It deletes no data.
options:
  operation:
    description: V(wipe) moves the data aside, V(copy) copies it beside the store, and V(read) returns a part of it.
    type: str
    required: true
    choices: [wipe, copy, read]
  store_dir:
    description: The store directory according to the inventory. It must agree with O(reported).
    type: str
  reported:
    description: The store directory according to the server. Only V(read) works without it.
    type: str
  first:
    description: Index of the first file to read. Without it, V(read) returns only the fingerprint.
    type: int
extends_documentation_fragment:
  - natsops.jetstream.attributes
attributes:
  check_mode:
    support: full
    details:
      - It checks the directory and the free space.
  diff_mode:
    support: N/A
  idempotent:
    support: N/A
"""

EXAMPLES = r"""
- name: Copy the store of a server
  natsops.jetstream.runbook_server_store:
    operation: copy
    reported: /var/lib/nats/jetstream
"""

RETURN = r"""
store:
  description: The real path of the store.
  type: str
  returned: success
target:
  description: The directory that has received the data. Empty if there was nothing to wipe.
  type: str
  returned: after V(wipe) or V(copy)
fingerprint:
  description: A text that changes with every write to the store.
  type: str
  returned: with V(read)
content:
  description: Some files of the store, as a tar.gz in Base64.
  type: str
  returned: with O(first)
next:
  description: O(first) for the next part. Null after the last one.
  type: int
  returned: with O(first)
duration:
  description: Seconds the module took.
  type: float
  returned: always
error:
  description: Stable error code, see docs/errors.md.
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
