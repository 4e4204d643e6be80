# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps the warnings of a module in its result, so that the action decides whether the user sees them.

From 2.21 on, ansible-core adds them to the task as soon as it parses the result. A runbook would then print the
warnings of each preview and poll. Ansible's own warnings, as of interpreter discovery, still go to the task.
"""

from __future__ import annotations

import importlib
import typing as t

from ansible_collections.natsops.jetstream.plugins.plugin_utils.installed import TESTED, VERSION


def keep_in_results(action: t.Any) -> None:
    """Apply this to all modules that an action runs. It uses Ansible's internals, so only on the tested versions."""
    if VERSION < (2, 21) or not TESTED:
        return
    collector = importlib.import_module("ansible._internal._display_utils").DeferredWarningContext
    parse = action._parse_returned_data  # noqa: SLF001 - see above

    def parse_separately(*arguments: t.Any, **named: t.Any) -> t.Any:
        with collector(variables={}) as warnings:
            result = parse(*arguments, **named)
        result.finalize_warnings(warnings)
        return result

    action._parse_returned_data = parse_separately  # noqa: SLF001 - see above
