# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of the optional libraries that save time or space."""

from __future__ import annotations


class ModuleDocFragment:
    """Requirements of the modules that decode or write snapshots."""

    DOCUMENTATION = r"""
requirements:
  - google-crc32c and numba (optional), to process large backups faster
  - cramjam (optional), to compress incremental, consolidated and rewritten backups
options: {}
"""
