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
      - Warning codes to treat as errors, or V(all). See C(docs/errors.md) in the collection for the codes.
      - If such a warning is detected before work starts, the module fails without making changes. If it occurs
        later, the module completes its work and then fails with RV(ignore:error=critical_warning).
    type: list
    elements: str
    default: []
  accept_warnings:
    description:
      - Warning codes to exempt from O(critical_warnings=all).
    type: list
    elements: str
    default: []
"""
