#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write the files of a runbook."""

DOCUMENTATION = r"""
module: runbook_write
short_description: Write the files of a runbook
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Internal. Only the roles of this collection use it, and it may change with them.
  - Writes several files in one step, because starting a module takes longer than writing them.
  - For the plan, it finds out where the run can write.
options:
  files:
    description: The content of each file by its path. Missing directories are created. Only the user can read them.
    type: dict
  directories:
    description: Directories or object store addresses that the run will write to. They are checked, and not created.
    type: list
    elements: str
    version_added: 1.2.0
  defaults:
    description: Default directories by their names. One that this user cannot use is replaced by one in their home.
    type: dict
    version_added: 1.2.0
  repository:
    description: Address of a repository in an object store. Without O(records), its records are read.
    type: str
    version_added: 1.2.0
  records:
    description: What to save in O(repository), as a JSON object with C(state), C(given_up), C(replaces) or C(repair).
    type: str
    version_added: 1.2.0
extends_documentation_fragment:
  - natsops.jetstream.attributes
  - natsops.jetstream.store
  - natsops.jetstream.identity
attributes:
  check_mode:
    support: full
    details:
      - It writes nothing.
  diff_mode:
    support: N/A
  idempotent:
    support: N/A
"""

EXAMPLES = r"""
- name: Write a file
  natsops.jetstream.runbook_write:
    files:
      /var/log/natsops/note.md: "Nothing to do."
"""

RETURN = r"""
unwritable:
  description: Those of O(directories) that cannot be written to, with C(directory), C(exists), C(cause) and C(reason).
  type: list
  elements: dict
  returned: success
defaults:
  description: The directory to use for each of O(defaults).
  type: dict
  returned: success
records:
  description:
    - When the saved cluster state was C(taken), with its C(streams) and C(account_ids).
    - The losses that were C(given_up), and earlier C(repairs).
  type: dict
  returned: with O(repository), without O(records)
duration:
  description: Seconds the module took.
  type: float
  returned: always
error:
  description: Stable word for what went wrong, see docs/errors.md.
  type: str
  returned: failure
"""

from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import python  # noqa: F401 - first  # pylint: disable=unused-import
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.runbook_write import WRITE, write


def main():
    """Entry point."""
    run_module(WRITE, write, connects=False)


if __name__ == "__main__":
    main()
