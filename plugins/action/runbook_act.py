# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Carries out what plain tasks cannot: steps that depend on each other, and a module for each of many accounts."""

from __future__ import annotations

import os
import typing as t

from ansible.utils.display import Display
from ansible_collections.natsops.jetstream.plugins.plugin_utils.aside import set_aside, taken_back
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import engine
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.action import VERBATIM
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.inventory_hosts import HostsAction
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import Json, plain
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import credentials_dir
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared.facts import BaseDecision
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared.modules import Ask, results_in
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared.variables import ClusterVariables


class ActionModule(HostsAction):
    """See the documentation in plugins/modules/runbook_act.yml."""

    _VALID_ARGS = frozenset(
        {"verb", "given", "options", "kubernetes", "decision", "paths", "identities", "discovered"}
        | {"part", "facts", "earlier", "all_accounts", "credentials_dir"}
    )

    def run(self, tmp: t.Any = None, task_vars: t.Any = None) -> Json:
        """Return what was done, also after a failure."""
        args = self._task.args
        self._supports_check_mode = "part" in args
        result = dict(super().run(tmp, task_vars))
        own, decision = self.own(task_vars, args.get("paths")), plain(args["decision"])
        own = credentials_dir.extend(own, plain(args.get("discovered") or {}))
        own["hosts"], parent = self.hosts(task_vars), os.getppid()

        def unless_orphaned(function: t.Callable[..., t.Any]) -> t.Any:
            def call(*words: t.Any, **named: t.Any) -> t.Any:
                # This worker outlives an ansible-playbook that is killed. It must not go on beside the next run.
                if os.getppid() != parent:
                    os._exit(1)
                return function(*words, **named)

            return call

        # A step on another host begins with its line of output.
        ask, say = unless_orphaned(self.asking(task_vars)), unless_orphaned(Display().display)
        result["_ansible_verbose_override"] = True
        if "part" in args:
            return {**result, **self._run_part(own, ask, decision)}
        done, failure = engine.act(own, ask, decision, say)
        result.update(done, changed=bool(done["steps"]))
        return set_aside({**result, "failed": True, "msg": failure}) if failure else result

    def _run_part(self, own: ClusterVariables, ask: Ask, decision: BaseDecision) -> Json:
        """One account must not stop the others, so the task succeeds. The report names the failures."""
        args = self._task.args
        own = {**own, "check_mode": bool(self._task.check_mode), "credentials_dir": args.get("credentials_dir") or ""}
        own["all_accounts"] = plain(args.get("all_accounts") or [], VERBATIM)
        known = plain(taken_back({"facts": args["facts"], "earlier": args.get("earlier") or []}))
        facts: t.Any = {**known["facts"], "decision": decision}
        done = engine.run_part(args["part"], own, ask, facts, known["earlier"])
        results = list(results_in(list(done.values())))
        return {
            **set_aside({"done": done}),
            "failed_for": sorted({one.get("item", "") for one in results if one.get("error")}),
            "changed": any(one.get("changed") for one in results),
            "warnings": list(dict.fromkeys(warning for one in results for warning in one.get("warnings") or ())),
        }
