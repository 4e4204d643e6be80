# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of large results."""

from __future__ import annotations


class ModuleDocFragment:
    """The option for large results; its specification is in module_utils/_ansible/result_file.py."""

    DOCUMENTATION = r"""
options:
  result_file:
    description:
      - File on the managed node that receives the complete result as JSON. Use it for large results, which Ansible
        processes slowly. The file is also written in check mode, and does not count as a change.
      - When a file is specified, RV(ignore:result_file) contains its path, and return values larger than 64 KiB are
        undefined. Lists are never truncated. Totals and the summary in RV(ignore:msg) are still returned.
      - RV(ignore:omitted) has a key for each value that is only in the file. For a list, it contains C(count),
        C(statuses) (entry counts by status), C(failed_count) and C(first_failed). C(first_failed) holds up to 20
        entries, without fields larger than 2 KiB.
      - If this option is unset or V(none), the task returns the complete result, regardless of size.
      - If this option is unset, a result larger than 1 MB is also written to a cache file, and includes
        RV(ignore:result_file) and RV(ignore:omitted). This behavior remains supported, so playbooks written for
        version 1.0.0 keep working. V(none) or C(no_log) disables it.
      - The cache file is stored in C(~/.cache/natsops) or E(NATSOPS_CACHE_PATH), and is readable only by its owner.
        C(/var/tmp/natsops-<uid>) replaces a home directory that other users can write to.
        A later task with a large result deletes it after one day, or sooner if the cache files total 500 MB.
      - If the file cannot be written at the end of the run, the module warns and returns the complete result.
    type: path
"""
