# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The sentence at the end of a task: an action plugin that prints the module's `msg` without `-v`."""

from __future__ import annotations

import functools
import typing as t

from ansible import constants
from ansible.utils.display import Display
from ansible.utils.vars import merge_hash
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import ASYNC
from ansible_collections.natsops.jetstream.plugins.plugin_utils.aside import set_aside
from ansible_collections.natsops.jetstream.plugins.plugin_utils.checked_action import CheckedAction
from ansible_collections.natsops.jetstream.plugins.plugin_utils.evidence import is_fatal
from ansible_collections.natsops.jetstream.plugins.plugin_utils.play_hosts import inventory_refusal
from ansible_collections.natsops.jetstream.plugins.plugin_utils.relative_paths import is_relative, locate

_OWN_ROLES = "natsops.jetstream."
#: Modules without the option result_file. A runbook asks all others for their whole result.
ALWAYS_WHOLE = tuple(
    f"jetstream_{name}"
    for name in (
        *("backup_messages", "backup_metrics", "backup_pin", "backup_prune", "backup_rekey", "consumer", "kv_bucket"),
        *("kv_restore", "leader_stepdown", "meta_rescue", "notify", "object_bucket"),
        *("stream", "stream_backup", "stream_restore"),
    )
)


class SentenceAction(CheckedAction):
    """Runs the module as always, and then prints its `msg`."""

    _supports_check_mode = True
    _supports_async = True

    def run(self, tmp: t.Any = None, task_vars: t.Any = None) -> dict[str, t.Any]:
        """Run the module. Print its sentence, unless Ansible or a runbook's report already shows it."""
        result = super().run(tmp, task_vars)
        task_vars = task_vars or {}
        wrap_async = bool(self._task.async_val and not self._connection.has_native_async)
        if wrap_async:
            self._task.environment = [*(self._task.environment or ()), {ASYNC: "1"}]
        runbook = str(task_vars.get("ansible_role_name") or "").startswith(_OWN_ROLES)
        # A runbook says so in its report, and a playbook of the user may need no inventory.
        if "found_natsops_hosts" in task_vars and not runbook and (refusal := inventory_refusal(task_vars)):
            return {**result, "failed": True, "error": "invalid_options", "msg": refusal}
        own = runbook and self._in_role(task_vars)
        args, module = dict(self._task.args), self._task.action.rpartition(".")[2]
        if own and module.startswith("jetstream_") and module not in ALWAYS_WHOLE:
            # Whatever module_defaults say: a runbook that misses a list would report that all is well.
            args["result_file"] = "none"
        if self.from_user_directory and not runbook and is_relative(args.get("path")):  # A runbook has done this.
            args["path"], warning = locate(args["path"], writes=module == "jetstream_account_backup")
            if warning:
                Display().warning(warning)
        call = functools.partial(self.run_module, args, task_vars, wrap_async=wrap_async)
        done = self.attempt(call, task_vars) if own else call()
        if not wrap_async:
            self._remove_tmp_path(self._connection._shell.tmpdir)  # noqa: SLF001 - as Ansible's own action does
        # The runbooks print a report at their end.
        quiet = self._task.no_log or runbook
        if own:
            # Tasks that tolerate a failure read `fatal`.
            done = {**done, "fatal": is_fatal(done)}
            if done.get("failed") and self._task.failed_when != [False]:
                done = set_aside(done)
        # Ansible itself prints the msg of a failure.
        if done.get("msg") and not (quiet or done.get("failed")):
            host = several_hosts(task_vars)
            colour = constants.COLOR_CHANGED if done.get("changed") else constants.COLOR_OK
            Display().display(f"{host}: {done['msg']}" if host else str(done["msg"]), color=colour)
        return dict(merge_hash(result, done))

    def _in_role(self, task_vars: dict[str, t.Any]) -> bool:
        """Whether this task is the role's own. The tasks of a hook run in the role too, but are the user's."""
        return str(self._task.get_path()).startswith(f"{task_vars.get('role_path')}/")

    def run_module(self, args: dict[str, t.Any], task_vars: dict[str, t.Any], *, wrap_async: bool) -> dict[str, t.Any]:
        """Run the module with these arguments, as Ansible's own action plugin does."""
        return self.execute(self._task.action, args, task_vars, wrap_async=wrap_async)


def several_hosts(task_vars: dict[str, t.Any]) -> str:
    """The name of this host if the play has several; else empty."""
    several = len(task_vars.get("ansible_play_hosts_all") or ()) > 1
    return str(task_vars.get("inventory_hostname") or "") if several else ""
