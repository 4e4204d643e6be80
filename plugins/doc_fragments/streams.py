# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of the options that select streams."""

from __future__ import annotations


class ModuleDocFragment:
    """A module can replace the descriptions."""

    DOCUMENTATION = r"""
options:
  streams:
    description: Names or glob patterns of the streams to include. A stream listed by its exact name must exist.
    type: list
    elements: str
    default: ["*"]
  exclude:
    description: Names or glob patterns of the streams to exclude.
    type: list
    elements: str
    default: []
"""
