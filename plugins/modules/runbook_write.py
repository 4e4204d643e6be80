#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write the files of a runbook."""

DOCUMENTATION = r"""
module: runbook_write
short_description: Write runbook output files
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Internal. Used only by this collection's roles, and may change in any release.
  - Writes several files in one call, to avoid the module startup cost for each file.
  - During planning, it checks which locations are writable.
options:
  files:
    description: File contents, keyed by path. Missing directories are created. Only the owner has read access.
    type: dict
  directories:
    description: Directories or object store URLs that the run will write to. They are checked, but not created.
    type: list
    elements: str
    version_added: 1.2.0
  defaults:
    description: >-
      Default directories, keyed by name. An unusable directory is replaced with one in the user's home directory.
    type: dict
    version_added: 1.2.0
  repository:
    description: URL of a remote repository. If O(records) is omitted, the module reads the repository's records.
    type: str
    version_added: 1.2.0
  records:
    description: >-
      The records to save in O(repository), as a JSON object with C(state), C(given_up), C(replaces) or C(repair).
    type: str
    version_added: 1.2.0
extends_documentation_fragment:
  - natsops.jetstream.attributes.full
  - natsops.jetstream.store
  - natsops.jetstream.identity
attributes:
  check_mode:
    details:
      - Nothing is written in check mode.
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
  description: >-
    The entries in O(directories) that are not writable, each with C(directory), C(exists), C(cause) and C(reason).
  type: list
  elements: dict
  returned: success
defaults:
  description: The directory to use for each entry in O(defaults).
  type: dict
  returned: success
records:
  description:
    - The saved cluster state's timestamp (C(taken)), C(streams) and C(account_ids).
    - Also contains the accepted losses (C(given_up)) and earlier C(repairs).
  type: dict
  returned: with O(repository), without O(records)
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.runbook_write import WRITE, write


def main():
    """Entry point."""
    run_module(WRITE, write, connects=False)


if __name__ == "__main__":
    main()
