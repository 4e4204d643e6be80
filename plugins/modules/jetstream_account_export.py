#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write the streams, buckets and consumers of an account as YAML."""

DOCUMENTATION = r"""
module: jetstream_account_export
short_description: Write a live account as YAML
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Writes the configuration of all streams, buckets and durable consumers as a declared account.
    M(natsops.jetstream.jetstream_account_diff) and M(natsops.jetstream.jetstream_account_apply) read it.
  - The text is sorted and has no defaults. It changes only if the account changes, so it fits into version control. It
    has no messages and no logins.
  - A text that looks like a template gets the tag C(!unsafe), so that Ansible does not evaluate it if a playbook loads
    the file as variables.
  - A stream that is exactly a key-value or object bucket is written as a bucket.
  - The file has no ephemeral consumers, and none that servers create for themselves. The result has their number.
  - The buckets C(natsops-locks) and C(natsops-site) and the trial streams C(natsops_probe_*) belong to this
    collection. These modules ignore them.
  - If a stream or consumer does not answer, the module fails and writes nothing.
options:
  path:
    description:
      - The file to write. With O(layout=streams), the directory.
      - Without it, the module only returns RV(declared).
    type: path
  layout:
    description:
      - V(account) writes one file. V(streams) writes a file for each stream into a directory, and removes the files that
        it wrote earlier for streams that are gone. It touches no other files.
    type: str
    choices: [account, streams]
    default: account
  streams:
    description: Names of the streams, or globs. A name without a glob must exist.
    type: list
    elements: str
    default: ["*"]
  exclude:
    description: Names or globs of streams to leave out.
    type: list
    elements: str
    default: []
extends_documentation_fragment:
  - natsops.jetstream.result
  - natsops.jetstream.connection
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    support: full
  diff_mode:
    support: full
  idempotent:
    support: full
"""

EXAMPLES = r"""
- name: Keep the account's configuration in a file
  natsops.jetstream.jetstream_account_export:
    context: app
    path: /etc/natsops/app.yml

- name: Write one file for each stream
  natsops.jetstream.jetstream_account_export:
    context: app
    path: /etc/natsops/app
    layout: streams
"""

RETURN = r"""
declared:
  description: The declared account, as in the files.
  returned: success
  type: dict
files:
  description: The files that have it. Empty without O(path).
  returned: success
  type: list
  elements: str
removed:
  description: Files of streams that are gone.
  returned: success
  type: list
  elements: str
summary:
  description: The numbers of C(streams), of C(consumers), and of C(consumers_left_out).
  returned: success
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.account_export import (
    ACCOUNT_EXPORT,
    account_export,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Run the module."""
    run_module(ACCOUNT_EXPORT.merge(RESULT), account_export)


if __name__ == "__main__":
    main()
