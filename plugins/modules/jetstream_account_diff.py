#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare a declared account with a live one, or with a backup."""

DOCUMENTATION = r"""
module: jetstream_account_diff
short_description: Compare a declared account with a live one or a backup
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Says which streams, buckets and consumers are missing, which nobody declared (extra), and which have other values
    than declared (drifted). It changes nothing.
  - Values that mean the same are equal, for example V(60) and V(1m), or a field that is left out and its default.
  - With O(backup), it compares the declaration with a backup of the account. That needs no server.
options:
  backup:
    description:
      - A backup of the account instead of the live one. It is a directory with sets, one set, or a directory with backups
        of streams. It can also be an address such as V(s3://bucket/prefix/APP).
    type: path
  set:
    description: The set in O(backup), by name. By default it is the newest one.
    type: str
  fail_on:
    description: Kinds of differences that make the module fail.
    type: list
    elements: str
    choices: [missing, extra, drifted]
    default: []
extends_documentation_fragment:
  - natsops.jetstream.result
  - natsops.jetstream.declared
  - natsops.jetstream.connection
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - This module changes nothing.
  diff_mode:
    support: full
    details:
      - The diff shows what is there, and what is declared.
  idempotent:
    support: full
"""

EXAMPLES = r"""
- name: Fail if somebody changed the account by hand
  natsops.jetstream.jetstream_account_diff:
    context: app
    path: /etc/natsops/app.yml
    fail_on: [missing, extra, drifted]

- name: Compare the declaration with last night's backup
  natsops.jetstream.jetstream_account_diff:
    path: /etc/natsops/app.yml
    backup: /var/backups/nats/APP
"""

RETURN = r"""
as_declared:
  description: Whether everything is as declared.
  returned: success and failure of O(fail_on)
  type: bool
differences:
  description: All differences, sorted by stream.
  returned: success and failure of O(fail_on)
  type: list
  elements: dict
  contains:
    kind:
      description: C(missing), C(extra) or C(drifted).
      type: str
    object:
      description: What it is about, for example C(stream ORDERS) or C(consumer ORDERS > billing).
      type: str
    stream:
      description: Name of the stream.
      type: str
    consumer:
      description: Name of the consumer. Empty if it is about the stream.
      type: str
    there:
      description: What the server or the backup has. Of a drifted object, only the fields that differ.
      type: dict
    declared:
      description: What is declared. Of a drifted object, only the fields that differ.
      type: dict
summary:
  description: The numbers of differences that are C(missing), C(extra) and C(drifted).
  returned: success and failure of O(fail_on)
  type: dict
duration:
  description: How long the module took, in seconds.
  returned: always
  type: float
error:
  description: A stable word for what went wrong.
  returned: on failure
  type: str
err_code:
  description: JetStream's error code.
  returned: on failure, when JetStream answered with one
  type: int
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.account_diff import ACCOUNT_DIFF, account_diff
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Run the module."""
    run_module(ACCOUNT_DIFF.merge(RESULT), account_diff)


if __name__ == "__main__":
    main()
