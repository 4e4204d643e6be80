#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write the streams, buckets and consumers of an account as YAML."""

DOCUMENTATION = r"""
module: jetstream_account_export
short_description: Export the configuration of a JetStream account as YAML
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Exports the configuration of all streams, buckets and durable consumers as a declaration for
    M(natsops.jetstream.jetstream_account_diff) and M(natsops.jetstream.jetstream_account_apply).
  - The output is sorted, omits defaults, and changes only when the account does, so it suits version control. It
    contains no messages or credentials.
  - Strings that look like templates are tagged C(!unsafe), so Ansible does not evaluate them when it loads the file as
    variables.
  - A stream whose configuration exactly matches a key-value or object store bucket is exported as a bucket.
  - Ephemeral and server-internal consumers are omitted, and counted in RV(summary).
  - The export, diff and apply modules ignore this collection's own buckets (C(natsops-locks), C(natsops-site)) and
    probe streams (C(natsops_probe_*)).
  - If a stream or consumer does not respond, the module fails and writes nothing.
options:
  path:
    description:
      - The output file, or the output directory if O(layout=streams).
      - If omitted, the module only returns RV(declared).
    type: path
  layout:
    description:
      - V(account) writes a single file.
      - V(streams) writes one file per stream, and removes previously exported files for streams that no longer exist.
        Other files are left unchanged.
    type: str
    choices: [account, streams]
    default: account
  streams:
    description: Names or glob patterns of the streams to export. A stream listed by its exact name must exist.
notes:
  - A restore or a site promotion can set C(opt_start_seq) on a stream's source, and the export includes it. Remove it
    before you apply the file to a new account, or that source skips the earlier messages.
extends_documentation_fragment:
  - natsops.jetstream.streams
  - natsops.jetstream.result
  - natsops.jetstream.connection
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
"""

EXAMPLES = r"""
- name: Export the account configuration to a file
  natsops.jetstream.jetstream_account_export:
    context: app
    path: /etc/natsops/app.yml

- name: Export one file per stream
  natsops.jetstream.jetstream_account_export:
    context: app
    path: /etc/natsops/app
    layout: streams
"""

RETURN = r"""
declared:
  description: The exported declaration.
  returned: success
  type: dict
files:
  description: The files that contain the declaration. Empty if O(path) is not set.
  returned: success
  type: list
  elements: str
removed:
  description: Files removed because their streams no longer exist.
  returned: success
  type: list
  elements: str
summary:
  description: Object counts, with the keys C(streams), C(consumers) and C(consumers_left_out) (omitted consumers).
  returned: success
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
