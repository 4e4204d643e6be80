#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The logins, JWTs and coverage of accounts."""

DOCUMENTATION = r"""
module: runbook_accounts
short_description: Discover accounts, and back up and restore their JWTs
version_added: 1.3.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Internal. Used only by this collection's roles, and may change in any release.
  - The connection options are those of the system account. The module never connects as a tenant, and returns no JWT.
options:
  operation:
    description: What to do.
    type: str
    required: true
    choices:
      discover: List the accounts in O(credentials_dir).
      save: Store the account JWTs, and the accounts that have streams but no credentials.
      verify: Check the newest of those records.
      prune: Apply O(keep) to them.
      plan: Compare O(accounts) and the resolver with the repository.
      push: Push the JWTs in O(push), and verify them on every server.
  repository:
    description: Directory or object store URL of the repository.
    type: path
  credentials_dir:
    description: Directory with a C(.creds) file for each account.
    type: path
  with_streams:
    description: Names of the accounts that have streams, keyed by ID.
    type: dict
    default: {}
  backed_up:
    description: IDs of the accounts that this run has backed up to O(repository), keyed by their names in O(accounts).
    type: dict
    default: {}
  ignore:
    description: Names or IDs of accounts that need no backup.
    type: list
    elements: str
    default: []
  push:
    description: Names or IDs of the accounts to push even if the resolver is not empty, or V(*).
    type: list
    elements: str
    default: []
  earlier:
    description: Whether the restore is for a named backup set or a point in time.
    type: bool
    default: false
  as_of:
    description: Read a versioned S3 bucket as it was at this time.
    type: str
  keep:
    description: Retention rules, as in C(backup_keep).
    type: dict
    default: {}
extends_documentation_fragment:
  - natsops.jetstream.attributes.actiongroup
  - natsops.jetstream.attributes.full
  - natsops.jetstream.cluster.accounts
  - natsops.jetstream.connection
  - natsops.jetstream.copies
  - natsops.jetstream.identity
  - natsops.jetstream.store
attributes:
  check_mode:
    details:
      - Nothing is written or pushed in check mode.
  diff_mode:
    support: N/A
"""

EXAMPLES = r"""
- name: Check the stored account JWTs
  natsops.jetstream.runbook_accounts:
    operation: verify
    repository: /var/backups/nats
"""

RETURN = r"""
accounts:
  description: The discovered accounts, each with C(name) and connection options.
  type: list
  elements: dict
  returned: with the operation discover
aliases:
  description: The account name for each file name, ID and repository directory.
  type: dict
  returned: with the operation discover
uncovered:
  description: Names of the accounts that have streams but no credentials, keyed by ID.
  type: dict
  returned: with the operation save or plan
jwts:
  description: Number of account JWTs in the newest record.
  type: int
  returned: with the operation save or verify
prunable:
  description: Whether a restore can do without the older records.
  type: bool
  returned: with the operation save
logins:
  description: For each entry in O(accounts), its C(id), its C(directory) and any C(problem) with its credentials.
  type: dict
  returned: with the operation plan
owners:
  description: The account ID for each repository directory.
  type: dict
  returned: with the operation plan
deleted:
  description: The streams in each directory whose account was gone at the last backup.
  type: dict
  returned: with the operation plan
saved_at:
  description: When the backed-up JWTs last changed.
  type: str
  returned: with the operation plan
differences:
  description: Accounts whose JWT a server lacks, each with C(id), C(name), C(state), C(problem) and C(push).
  type: list
  elements: dict
  returned: with the operation plan
pushed:
  description: IDs of the accounts that were pushed and verified.
  type: list
  elements: str
  returned: with the operation push
failures:
  description: Why the other pushes failed, keyed by account ID.
  type: dict
  returned: with the operation push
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.runbook_accounts import SPEC, run


def main():
    """Entry point."""
    run_module(SPEC, run, connects=False)


if __name__ == "__main__":
    main()
