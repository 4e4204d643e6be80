# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The first task of the role backup_host: check the variables, and stage the files for the host."""

from __future__ import annotations

import os
import re
import typing as t

from ansible import constants, context
from ansible.plugins.action import ActionBase
from ansible.utils.display import Display
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import shown
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import StoreError
from ansible_collections.natsops.jetstream.plugins.plugin_utils.backup_host import instances
from ansible_collections.natsops.jetstream.plugins.plugin_utils.backup_host.payload import pack
from ansible_collections.natsops.jetstream.plugins.plugin_utils.backup_host.plan import Plan, for_instance, layout
from ansible_collections.natsops.jetstream.plugins.plugin_utils.backup_host.variables import Variables
from ansible_collections.natsops.jetstream.plugins.plugin_utils.host_files import content_of, stage
from ansible_collections.natsops.jetstream.plugins.plugin_utils.play_hosts import inventory_refusal
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.directories import instance_defaults
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import Json
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.unknown_variables import (
    Extra,
    cut_values,
    unknown_variables,
)
from ansible_collections.natsops.jetstream.plugins.plugin_utils.sentence import several_hosts

_ROLE = "backup_host"
# A removal reads only these, so it needs no vault.
_BASIC = [f"{_ROLE}_{name}" for name in ("state", "instance", "user", "path", "config_path", "home")]


class ActionModule(ActionBase):  # type: ignore[misc]
    """See the documentation in plugins/modules/runbook_schedule.yml."""

    _requires_connection = False
    _supports_check_mode = True
    _VALID_ARGS = frozenset({"unreadable", "has_server", "python", "compare", "show"})

    def run(self, tmp: t.Any = None, task_vars: t.Any = None) -> Json:
        """Return the plan. Secrets are only in the staged files, so no task needs no_log."""
        result = dict(super().run(tmp, task_vars), changed=False)
        if (lines := self._task.args.get("show")) is not None:
            host = several_hosts(task_vars)
            for line in [lines] if isinstance(lines, str) else lines:
                Display().display(shown(f"{host}: {line}" if host else line))
            return result
        try:
            return {**result, **self._plan(task_vars)}
        except (InputError, StoreError) as exc:
            return {**result, "failed": True, "msg": str(exc)}

    def _plan(self, task_vars: Json) -> Json:
        typed = [str(one) for one in context.CLIARGS.get("extra_vars") or ()]
        if wrong := inventory_refusal(task_vars) or cut_values("backup", typed):
            raise InputError(wrong)
        variables, args = Variables(task_vars, self._templar, self._loader), self._task.args
        warnings = _unknown(_ROLE, variables, task_vars)
        own = for_instance(variables.effective(_ROLE, _BASIC), variables.options(_ROLE))
        own = {name: own[name] for name in ("prefix", *(one.removeprefix(f"{_ROLE}_") for one in _BASIC))}
        paths = layout(own)
        python = self._templar.template(task_vars.get("ansible_python_interpreter", constants.INTERPRETER_PYTHON))
        # For manual runs, the inventory names the environment that this role creates and removes.
        ours = re.match(rf"{re.escape(os.path.join(own['path'], ''))}|/opt/natsops(-[\w-]+)?/venv/", python)
        interpreter = "auto_silent" if ours else python
        found = {**own, "paths": paths, "interpreter": interpreter}
        # Not an argument of the task, because it has secrets.
        lines = task_vars.get("__backup_host_instances", {}).get("stdout_lines", ()) if args.get("compare") else ()
        others = {one.name: one for one in instances.installed(lines)}
        old = others.pop(own["instance"], None)
        found["shared"] = {path: one.name for one in others.values() for path in one.files}
        new = instances.Instance(own["instance"], tuple(os.path.normpath(own[one]) for one in ("path", "config_path")))
        if own["state"] == "absent":
            instances.check_separate(new, others.values())
            return found

        defaults = {f"jetstream_{name}": path for name, path in instance_defaults(own["instance"]).items()}
        variables = Variables({**defaults, **task_vars}, self._templar, self._loader)
        own = {**variables.effective(_ROLE), **own}
        host = {"has_server": args.get("has_server", True), "python": args.get("python", "")}
        plan = Plan(own, variables, self._loader, args.get("unreadable", ()), **host)
        public = plan.public()
        new = instances.configured(new, plan.contents)
        public["notices"] += instances.check_successor(new, old, replace=own["replace"]) if old else []
        instances.check_separate(new, others.values())
        warnings += [one for runbook in plan.jobs for one in _unknown(runbook, variables, task_vars)]
        if self._connection.transport == "local":
            lost = sorted(name for name in os.environ if name.startswith("NATS_") and name not in own["environment"])
            warnings += [
                f"Scheduled jobs do not inherit {name}. If they need it, add it to backup_host_environment."
                for name in lost
            ]
        digest, archive = pack()
        return {
            **found,
            **public,
            "warnings": list(dict.fromkeys(warnings)),
            "release": f"{paths['releases']}/{digest}",
            "with_proxy": stage(script.encode()) if (script := plan.with_proxy()) else "",
            "archive": stage(archive, ".tar.gz"),
            "configuration": {f"{paths['config']}/{name}": stage(one.encode()) for name, one in plan.contents.items()},
            "given": {os.path.normpath(path): stage(content_of(one)) for path, one in own["files"].items()},
        }


def _unknown(role: str, variables: Variables, task_vars: Json) -> list[str]:
    """A misspelt variable does not reach the host, so the jobs cannot warn about it."""
    unknown = unknown_variables(role, variables.options(role), task_vars, Extra(), variables.in_hooks())
    if unknown.refusal:
        raise InputError(unknown.refusal)
    return unknown.warnings
