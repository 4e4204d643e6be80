#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write a page about a repository of backups."""

DOCUMENTATION = r"""
module: jetstream_backup_report
short_description: Generate an HTML status report for a JetStream backup repository
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Generates a self-contained HTML report on the health of a backup repository.
  - The report lists problems by severity, followed by the streams and backup sets. For each backup, it shows the
    size, timestamps, verification level and last drill.
  - The same content is written to JSON and Markdown files next to the HTML file.
  - The module reads file names, sizes, manifests, and verification and drill records, but no message data. It
    reports corruption only if M(natsops.jetstream.jetstream_backup_info) or
    M(natsops.jetstream.jetstream_backup_drill) has already detected it.
  - The module is idempotent. The files contain absolute timestamps, and the browser calculates ages. They change
    only when the repository changes, or when O(max_age) or O(max_unverified) is exceeded.
options:
  path:
    description:
      - Repository directory, or the backup directory of one account.
      - Can also be a remote repository, such as a V(s3://bucket/prefix) destination of
        M(natsops.jetstream.jetstream_backup_copy). The report then shows the streams in the newest backup sets.
    type: path
    required: true
  dest:
    description:
      - Path to the HTML file. The name must end in C(.html). The JSON and Markdown files use the same base name.
      - The files have mode C(0600), because stream names and subjects can be confidential.
    type: path
    required: true
  title:
    description: Report title.
    type: str
    default: JetStream backups
  max_age:
    description: Maximum age of a stream's newest backup, in seconds. An older backup is reported as a problem.
    type: float
  max_unverified:
    description: Maximum time since the last full verification of an account's backups, in seconds. An overdue
      verification is reported as a problem.
    type: float
extends_documentation_fragment:
  - natsops.jetstream.result
  - natsops.jetstream.identity
  - natsops.jetstream.store
  - natsops.jetstream.attributes.full
attributes:
  check_mode:
    details:
      - The module reads the same data as in a normal run, but writes nothing.
  diff_mode:
    details:
      - Shows the changes to the Markdown file.
  idempotent:
    details:
      - Files are written only if their content changes.
seealso:
  - module: natsops.jetstream.jetstream_backup_info
  - module: natsops.jetstream.jetstream_backup_drill
"""

EXAMPLES = r"""
- name: Generate a report that flags backups older than 25 hours
  natsops.jetstream.jetstream_backup_report:
    path: /var/backups/nats
    dest: /var/log/natsops/backups.html
    max_age: 90000
  register: report

- name: Show the report summary
  ansible.builtin.debug:
    var: report.sentence
"""

RETURN = r"""
path:
  description: Directory or URL that was inspected.
  type: str
  returned: success
files:
  description: Paths to the HTML, JSON and Markdown files.
  type: list
  elements: str
  returned: success
sentence:
  description: One-line summary of the most important finding.
  type: str
  returned: success
summary:
  description:
    - Repository totals, with counts of C(accounts), C(streams) (those backed up in the newest set), C(sets),
      C(messages) and C(problems).
    - C(bytes) is the total stream size, and C(disk) is the size of all data files in bytes. Shared files count
      once.
    - C(oldest) is the earliest time at which any stream's newest backup was last confirmed to be current.
    - C(verified_full) counts the backups that passed a full verification, and C(drilled) those that passed a drill.
  type: dict
  returned: success
problems:
  description:
    - Problems found, most severe first. Each has C(id), C(severity), C(account), C(stream), C(set) and C(text).
    - C(id) is a stable problem code. See C(docs/errors.md).
    - C(severity) is V(lost) if the newest backup is damaged, and otherwise V(error) or V(warning).
  type: list
  elements: dict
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_report import (
    BACKUP_REPORT,
    backup_report,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Entry point."""
    run_module(BACKUP_REPORT.merge(RESULT), backup_report, connects=False)


if __name__ == "__main__":
    main()
