# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The first task of every runbook: check the variables, look at what there is, and decide what to do."""

from __future__ import annotations

import os
import typing as t
import uuid

from ansible import context
from ansible_collections.natsops.jetstream.plugins.module_utils._base.arguments import unit_of
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.fold import fold
from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import details
from ansible_collections.natsops.jetstream.plugins.plugin_utils.aside import BULKY_FACTS, set_aside
from ansible_collections.natsops.jetstream.plugins.plugin_utils.play_hosts import inventory_refusal
from ansible_collections.natsops.jetstream.plugins.plugin_utils.relative_paths import PLAYBOOKS
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import engine
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.action import (
    refusal,
    shared_run,
    unread_variables,
)
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.command_line import call_of
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.hooks import (
    environment,
    read_hooks,
    steps,
    task_files,
    words_in_task_files,
)
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.inventory_hosts import HostsAction
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import Json, now, plain
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import credentials_dir
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared.results import Accounts
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared.variables import ClusterVariables
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.unknown_variables import (
    Extra,
    cut_values,
    unknown_variables,
)

#: The tasks of the roles take these variables from the plan.
_OF_TASKS = ("repository", "reports", "save_path")


class ActionModule(HostsAction):
    """See the documentation in plugins/modules/runbook_plan.yml."""

    _VALID_ARGS = frozenset({"verb", "given", "options", "hooks", "kubernetes", "credentials_dir"})

    def run(self, tmp: t.Any = None, task_vars: t.Any = None) -> Json:
        """Return the plan. It has no credentials in it."""
        result = dict(super().run(tmp, task_vars))
        args, started = self._task.args, now()
        verb, given = str(args["verb"]), self.given(task_vars)
        unread = unread_variables(task_vars)
        if unread:
            result["warnings"] = [unread]
        hooks, wrong_hooks = read_hooks(args.get("hooks"))
        files, wrong_hooks = ({}, wrong_hooks) if wrong_hooks else task_files(verb, hooks, self._loader.load_from_file)
        typed = [str(one) for one in context.CLIARGS.get("extra_vars") or ()]
        in_hooks = words_in_task_files(hooks, self._loader.load_from_file)
        extra = self._extra(verb, task_vars)
        unknown = unknown_variables(verb, args["options"], task_vars, extra, in_hooks)
        unheard = inventory_refusal(task_vars) or cut_values(verb, typed) or unknown.refusal
        # The directory extends jetstream_accounts. A role's own list replaces both, and so selects accounts.
        directory = str(args.get("credentials_dir") or "") if self.has_default(f"{verb}_accounts", task_vars) else ""
        wrong = (
            unheard
            or refusal(verb, given, args["options"], discovers=bool(directory), typed=extra.typed)
            or wrong_hooks
        )
        run, hosts = shared_run(task_vars), self.hosts(task_vars)
        paths, misplaced, unresolved = self.resolve_paths(self.own(task_vars), task_vars)
        own: ClusterVariables = {**self.own(task_vars, paths), "hosts": hosts, "run": run, "credentials_dir": directory}
        found, problems = Accounts(), list[str]()
        # verify needs no logins, and takes the accounts from the repository.
        if directory and verb != "verify" and not (wrong or unresolved):
            try:
                system = {} if "system" in own else plain(self._templar.template(task_vars.get("jetstream_system", {})))
                found = credentials_dir.discover(self.asking(task_vars), own, system)
            except InputError as exc:
                wrong, problems = ("", [str(exc)]) if verb in engine.HARMLESS and own["accounts"] else (str(exc), [])
        own, result["discovered"] = credentials_dir.extend(own, found), found
        if wrong or unresolved:
            plan: engine.Plan = {"facts": {}, "decision": engine.refused(wrong or unresolved), "act": False}
        else:
            plan = engine.plan(verb, own, self.asking(task_vars), check_mode=bool(self._task.check_mode))
            plan["problems"] += problems
        files = {} if self._task.check_mode else files
        parts = steps(verb, hooks, engine.needless_parts(verb, plan), files) if plan["act"] else []
        result.update(hooks=files, steps=parts, known=environment(verb, plan["facts"], own))
        # Jinja would make 0 of 26h, so tasks that compute with a duration take it from here.
        options = {name.removeprefix(f"{verb}_"): one for name, one in args["options"].items()}
        result["seconds"] = {name: value for name, value in own.items() if unit_of(name, options.get(name, {}))}
        result["paths"] = {**{name: value for name, value in own.items() if name in _OF_TASKS}, **paths}
        result.update(host_unreachable=self.host_unreachable, to_identify=list(self.to_identify))
        result["unknown"] = [*misplaced, *unknown.warnings]
        if verb == "archive" and result["unknown"]:  # its report comes an hour later
            result["warnings"] = [*result.get("warnings", ()), *result["unknown"]]
        result["login_warnings"] = details((*self.overrides, *found.get("warning_details", ())))
        if plan["act"] and result["login_warnings"]:  # the report comes after the changes
            result["warnings"] = [*result.get("warnings", ()), *fold(result["login_warnings"])]
        # With -v, Ansible would print everything that was seen.
        result.update(plan, changed=False, started_at=started, run=uuid.uuid4().hex, _ansible_verbose_override=True)
        result["facts"] = set_aside(dict(plan["facts"]), BULKY_FACTS)
        return result

    def _extra(self, verb: str, task_vars: Json) -> Extra:
        playbooks = context.CLIARGS.get("args") or ()
        own = (f"natsops.jetstream.{verb}", os.path.join(PLAYBOOKS, f"{verb}.yml"))
        alone = all(one in own or os.path.realpath(one) in own for one in playbooks)
        return Extra(self._task.get_variable_manager().extra_vars, call_of(verb, task_vars).variables, alone)
