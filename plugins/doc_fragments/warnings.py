# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of warnings that count as errors."""

from __future__ import annotations


class ModuleDocFragment:
    """Options for warnings; their specification is in module_utils/_ansible/argspec.py."""

    DOCUMENTATION = r"""
options:
  critical_warnings:
    description:
      - Kinds of warnings that count as errors, or V(all). The page C(docs/errors.md) of the collection lists them.
      - If the module knows such a warning before it starts, it fails and changes nothing. If the warning comes later, the
        module finishes its work, and fails at the end with RV(ignore:error=critical_warning).
    type: list
    elements: str
    default: []
  accept_warnings:
    description:
      - Kinds of warnings that do not count as errors, with O(critical_warnings=all).
    type: list
    elements: str
    default: []
"""
