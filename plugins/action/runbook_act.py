# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The steps of a runbook that stops and starts servers. Each depends on what the one before has seen."""

from __future__ import annotations

import os
import typing as t

from ansible.utils.display import Display
from ansible_collections.natsops.jetstream.plugins.plugin_utils.aside import set_aside
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import engine
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.inventory_hosts import HostsAction
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import Json, plain
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import credentials_dir


class ActionModule(HostsAction):
    """See the documentation in plugins/modules/runbook_act.yml."""

    _supports_check_mode = False
    _VALID_ARGS = frozenset({"verb", "given", "options", "kubernetes", "decision", "paths", "identities", "discovered"})

    def run(self, tmp: t.Any = None, task_vars: t.Any = None) -> Json:
        """Print each step as it begins. Return what was done, also after a failure."""
        result = dict(super().run(tmp, task_vars))
        own, decision = self.own(task_vars, self._task.args.get("paths")), plain(self._task.args["decision"])
        own = credentials_dir.extend(own, plain(self._task.args.get("discovered") or {}))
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
        done, failure = engine.act(own, ask, decision, say)
        result.update(done, changed=bool(done["steps"]), _ansible_verbose_override=True)
        return set_aside({**result, "failed": True, "msg": failure}) if failure else result
