#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare a declared account with a live one, or with a backup."""

DOCUMENTATION = r"""
module: jetstream_account_diff
short_description: Detect configuration drift in a JetStream account or backup
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Compares an account with its declaration. Reports streams, buckets and consumers that are missing, undeclared
    (extra) or configured differently (drifted).
  - Equivalent values compare as equal, such as V(60) and V(1m), or an omitted field and its default.
  - With O(backup), the module compares the declaration with a backup and needs no server connection.
options:
  backup:
    description:
      - An account backup to compare instead of the live account.
      - Accepts a directory of backup sets, a single set, a directory of stream backups, or a URL such as
        V(s3://bucket/prefix/APP).
    type: path
  set:
    description: Name of the backup set in O(backup). Defaults to the newest set.
    type: str
  fail_on:
    description: Types of difference that cause the module to fail.
    type: list
    elements: str
    choices: [missing, extra, drifted]
    default: []
notes:
  - A default that a server or account limit has lowered is not drift. This affects C(max_ack_pending), C(max_batch)
    and C(duplicate_window). With O(backup), no server can be asked for its limits, so these values are reported.
  - A value that the server overrides is not drift. This affects C(ack_wait) of a consumer with C(backoff), and
    C(max_age) and C(allow_rollup_hdrs) of a sealed stream.
  - A consumer's pause that has expired is not drift. Neither is a consumer's C(deliver_policy) or a source's
    C(opt_start_seq) that a restore or a site promotion has set.
  - The module ignores metadata keys that start with C(_nats.) or C(natsops.), the consumers that servers create for
    mirrors and sources, and this collection's own buckets.
extends_documentation_fragment:
  - natsops.jetstream.result
  - natsops.jetstream.declared
  - natsops.jetstream.connection
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
  - natsops.jetstream.streams
attributes:
  check_mode:
    details:
      - This module is read-only.
  diff_mode:
    details:
      - The diff compares the actual and declared configurations.
"""

EXAMPLES = r"""
- name: Fail if the account has drifted from its declaration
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
  description: Whether the account matches the declaration.
  returned: on success, or on a failure caused by O(fail_on)
  type: bool
differences:
  description: All differences, sorted by stream.
  returned: on success, or on a failure caused by O(fail_on)
  type: list
  elements: dict
  contains:
    kind:
      description: The type of difference, one of V(missing), V(extra) or V(drifted).
      type: str
    object:
      description: The affected object, for example V(stream ORDERS) or V(consumer ORDERS > billing).
      type: str
    stream:
      description: Name of the stream.
      type: str
    consumer:
      description: Name of the consumer. Empty for a stream difference.
      type: str
    there:
      description: >-
        The actual configuration on the server or in the backup. For a drifted object, only the fields that differ.
      type: dict
    declared:
      description: The declared configuration. For a drifted object, only the fields that differ.
      type: dict
summary:
  description: Difference counts, with the keys C(missing), C(extra) and C(drifted).
  returned: on success, or on a failure caused by O(fail_on)
  type: dict
duration:
  description: Module run time, in seconds.
  returned: always
  type: float
error:
  description: Stable error code. See C(docs/errors.md).
  returned: on failure
  type: str
err_code:
  description: JetStream API error code.
  returned: on failure, if JetStream returned an error code
  type: int
warning_details:
  description:
    - The warnings as structured data. Each entry has C(code), C(cause), C(account), C(stream), C(consumer), C(origin),
      C(first_seq), C(last_seq), C(messages) and C(msg). See C(docs/errors.md).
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
