#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write a page about a repository of backups."""

DOCUMENTATION = r"""
module: jetstream_backup_report
short_description: Write a page about a repository of JetStream backups
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Writes one HTML page about a repository of backups. The page needs no other file.
  - "It shows problems, the worst first, then the streams and sets. For each backup it shows size, times, the level
    of its check, and its last drill."
  - The module writes the same content as JSON and as Markdown beside the page.
  - It reads names, sizes, manifests, and the notes of earlier checks and drills, but no data. So it knows damage only
    from earlier runs of M(natsops.jetstream.jetstream_backup_info) and M(natsops.jetstream.jetstream_backup_drill).
  - Times in the files are absolute, and the browser calculates the ages. So the files change only if the repository
    has changed.
options:
  path:
    description:
      - Directory of a repository, or of one account's backup.
      - It can also be a place of M(natsops.jetstream.jetstream_backup_copy), such as V(s3://bucket/prefix). Then the page
        shows the streams of the newest sets.
    type: path
    required: true
  dest:
    description:
      - The page to write. Its name ends in C(.html). The JSON and Markdown files have the same name with their own
        endings.
      - The files have mode 0600, because names of streams and subjects can be confidential.
    type: path
    required: true
  title:
    description: Heading of the page.
    type: str
    default: JetStream backups
  max_age:
    description: Seconds after which a stream's newest backup is too old. The page shows this as a problem.
    type: float
  max_unverified:
    description: Seconds after which the last full check of an account's backups is too long ago.
    type: float
extends_documentation_fragment:
  - natsops.jetstream.result
  - natsops.jetstream.identity
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.attributes
attributes:
  check_mode:
    support: full
    details:
      - The module examines everything and writes nothing.
  diff_mode:
    support: full
    details:
      - The Markdown file before and after.
  idempotent:
    support: full
    details:
      - Files are written only if their content changes.
seealso:
  - module: natsops.jetstream.jetstream_backup_info
  - module: natsops.jetstream.jetstream_backup_drill
"""

EXAMPLES = r"""
- name: Write a page for the operators' web server
  natsops.jetstream.jetstream_backup_report:
    path: /var/backups/nats
    dest: /var/log/natsops/backups.html
    max_age: 90000
  register: report

- name: Show what is wrong
  ansible.builtin.debug:
    var: report.sentence
"""

RETURN = r"""
path:
  description: The directory that the module examined.
  type: str
  returned: success
files:
  description: The three files.
  type: list
  elements: str
  returned: success
sentence:
  description: The most important fact, in one line.
  type: str
  returned: success
summary:
  description:
    - Numbers of C(accounts), C(streams) (with a backup in the newest set), C(sets), C(messages) and C(problems).
    - C(bytes) of the streams, and C(disk) bytes of all data files. Shared files count once.
    - C(oldest), the time when the oldest of the newest backups was last found current.
    - C(verified_full) and C(drilled), the numbers of backups that passed a full check and a drill.
  type: dict
  returned: success
problems:
  description:
    - What is wrong, the worst first. Each problem has C(id), C(severity), C(account), C(stream), C(set) and C(text).
    - C(id) is a stable word, see docs/errors.md.
    - C(severity) is C(lost) for a damaged newest backup, C(error) or C(warning).
  type: list
  elements: dict
  returned: success
duration:
  description: Seconds the module took.
  type: float
  returned: always
error:
  description: Stable word for what went wrong, see docs/errors.md.
  type: str
  returned: failure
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
