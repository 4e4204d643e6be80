# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""jetstream_account_archive with live progress."""

from __future__ import annotations

from ansible_collections.natsops.jetstream.plugins.plugin_utils.progress import ProgressAction


class ActionModule(ProgressAction):
    """Ansible looks for this name."""
