# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A command of `jetstream_commands` as a task of a runbook."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.plugin_utils.checked_action import CheckedAction
from ansible_collections.natsops.jetstream.plugins.plugin_utils.evidence import is_fatal
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import Json
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import commands, results


class ActionModule(CheckedAction):
    """See the documentation in plugins/modules/runbook_command.yml."""

    _supports_check_mode = False
    _VALID_ARGS = frozenset({"commands", "server", "verb", "wait_timeout", "may_fail"})

    def run(self, tmp: t.Any = None, task_vars: t.Any = None) -> Json:
        """Return the exit code, and why the command failed. The result does not have the command line."""
        result, args = super().run(tmp, task_vars), self._task.args
        verb, server, wait_timeout = str(args["verb"]), str(args["server"]), float(args["wait_timeout"])
        argv = (args["commands"].get(server) or {}).get(verb)
        if not argv:
            return {**result, "skipped": True, "changed": False}
        done = self.command(commands.options_of(verb, argv, wait_timeout), task_vars)
        if is_fatal(done):
            return {**result, **{key: done[key] for key in ("failed", "error", "msg")}}
        ran: results.Command = t.cast("results.Command", done)
        failure = commands.failure_of(verb, server, ran, wait_timeout)
        failed = bool(failure) and not args.get("may_fail")
        return {**result, "rc": done["rc"], "changed": not failure, "failed": failed, "msg": failure}
