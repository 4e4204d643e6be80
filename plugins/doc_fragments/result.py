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
      - A file on the host for the whole result, as JSON. Ansible is slow with large results. The module writes the file
        in check mode too, and that is no change.
      - With a file, C(result_file) has its path, and each value of more than 64 KiB is undefined. No list is ever cut
        short. Sums and the sentence in C(msg) stay.
      - C(omitted) has a key for each value that is only in the file. For a list, it has C(count), C(statuses) (the
        number of entries with each status), C(failed_count), and C(first_failed) (20 entries at most, without their
        fields of more than 2 KiB).
      - Without this option, or with V(none), the task returns the whole result, however large it is.
      - B(Deprecated), to be removed in 2.0.0 - without this option, a result of more than 1 MB also has C(result_file) and
        C(omitted). That file is in C(~/.cache/natsops), or in E(NATSOPS_CACHE_PATH). Only its owner can read it. A later
        task with a large result removes it after a day, or earlier if these files have 500 MB together. With V(none) or
        C(no_log) there is no such file.
      - If the module cannot write the file after its work, it warns and returns the whole result.
    type: path
"""
