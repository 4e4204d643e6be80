# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of large results."""

from __future__ import annotations


class ModuleDocFragment:
    """The option for large results; its specification is in module_utils/_ansible/large.py."""

    DOCUMENTATION = r"""
options:
  result_file:
    description:
      - A file on the host for the whole result, as JSON. Use it with thousands of streams, because Ansible is slow with
        large results. The module writes it in check mode too.
      - The task then returns no value that is larger than 64 KiB. C(omitted) has the names of these values, and
        C(result_file) the path. Sums and the sentence in C(msg) stay.
      - Without this option, a task warns if its result is larger than 1 MB. With C(async), C(result_hint) has that text.
    type: path
"""
