# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The hooks before and after a part of a runbook. If one fails, the rest of the runbook does not run."""

from __future__ import annotations

import typing as t

from ansible.utils.display import Display
from ansible_collections.natsops.jetstream.plugins.plugin_utils.checked_action import CheckedAction
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.hooks import read_hooks, run_hooks
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import Json


class ActionModule(CheckedAction):
    """See the documentation in plugins/modules/runbook_hooks.yml."""

    _supports_check_mode = True
    _VALID_ARGS = frozenset({"at", "hooks", "known", "trouble"})

    def run(self, tmp: t.Any = None, task_vars: t.Any = None) -> Json:
        """Run them one after the other. The first one that fails ends it."""
        result = dict(super().run(tmp, task_vars))
        args = self._task.args
        at, known = str(args["at"]), args["known"]
        hooks, _wrong = read_hooks(args["hooks"])
        result.update(changed=False, vetoed=False, _ansible_verbose_override=True)
        if self._task.check_mode:
            return {**result, "skipped": True}
        done = run_hooks(self.command, at, hooks, known, task_vars)
        for said, trouble in [("", str(args["trouble"]))] if args.get("trouble") else done:
            if trouble:
                vetoed = at == f"before_{known['NATSOPS_RUNBOOK']}"
                return {**result, "failed": True, "msg": trouble, "vetoed": vetoed}
            Display().display(f"hook {said}")
        return result
