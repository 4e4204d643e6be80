# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of the structure of the placement option."""

from __future__ import annotations


class ModuleDocFragment:
    """A module, or an earlier fragment, can replace the description."""

    DOCUMENTATION = r"""
options:
  placement:
    description: Placement constraints for the replicas. An empty value removes them.
    type: dict
    suboptions:
      cluster:
        description: Name of the cluster.
        type: str
      tags:
        description: Tags that each server must have.
        type: list
        elements: str
"""
