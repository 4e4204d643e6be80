# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The last task of every runbook: show what matters, and fail if the run failed."""

from __future__ import annotations

import typing as t

from ansible import constants
from ansible.errors import AnsibleActionFail, AnsibleConnectionFailure
from ansible.utils.display import Display
from ansible_collections.natsops.jetstream.plugins.plugin_utils.checked_action import CheckedAction
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.hooks import read_hooks, run_hooks
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import Json

_COLOURS = {"planned": constants.COLOR_CHANGED}


class Failure(AnsibleActionFail):  # type: ignore[misc]
    """A failure that Ansible prints once. Since ansible-core 2.19 it prints others twice, with lines of the role."""

    omit_exception_key = True


class ActionModule(CheckedAction):
    """See the documentation in plugins/modules/runbook_result.yml."""

    _supports_check_mode = True
    _VALID_ARGS = frozenset({"report", "hooks", "troubles"})

    def run(self, tmp: t.Any = None, task_vars: t.Any = None) -> Json:
        """Print each line by itself, so that a command in it can be pasted. The sentence comes last."""
        result = dict(super().run(tmp, task_vars))
        report, task_vars = self._task.args["report"], task_vars or {}
        failed = report["outcome"] in ("refused", "failed")
        several = len(task_vars.get("ansible_play_hosts_all") or ()) > 1
        host = f"{task_vars.get('inventory_hostname')}: " if several else ""
        # The report already names a task file that has stopped the runbook.
        troubles = [str(one) for one in self._task.args.get("troubles") or () if one not in report["msg"]]
        troubles += self._hooks(report, task_vars)
        *lines, last = report["lines"]
        for line in lines:
            Display().display(f"{host}{line}")
        if report["host_unreachable"]:
            # Only now: Ansible runs no further task for such a host. It keeps the exit code that it has for this.
            raise AnsibleConnectionFailure(str(report["msg"]))
        if failed or troubles:
            # Ansible prints the message of a failure itself.
            failure = Failure(" ".join([str(report["msg"]), *troubles]))
            if isinstance(getattr(failure, "result", None), dict):
                failure.result.pop("exception", None)
            raise failure
        Display().display(f"{host}{last}", color=_COLOURS.get(report["outcome"], constants.COLOR_OK))
        result.update(changed=False, msg=report["msg"], _ansible_verbose_override=True)
        return result

    def _hooks(self, report: Json, task_vars: Json) -> list[str]:
        """Run the commands after the runbook, also if it failed. Returns why some failed; that stops no other."""
        hooks, wrong = read_hooks(self._task.args.get("hooks"))
        if wrong or self._task.check_mode or report["host_unreachable"]:
            return []
        at = f"after_{report['content']['verb']}"
        done = list(run_hooks(self.command, at, hooks, report["known"], task_vars))
        for said, trouble in done:
            if not trouble:
                Display().display(f"hook {said}")
        return [trouble for _said, trouble in done if trouble]
