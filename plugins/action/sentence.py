# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The action of the modules without live progress. meta/runtime.yml routes them here."""

from __future__ import annotations

from ansible_collections.natsops.jetstream.plugins.plugin_utils.sentence import SentenceAction


class ActionModule(SentenceAction):
    """Ansible looks for this name."""
