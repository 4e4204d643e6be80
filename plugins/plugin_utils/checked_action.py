# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The base of all actions that run modules: it resolves relative paths before, and demands evidence afterwards."""

from __future__ import annotations

import contextlib
import os
import typing as t

from ansible.errors import AnsibleConnectionFailure, AnsibleError
from ansible_collections.natsops.jetstream.plugins.plugin_utils import evidence, host_files, relative_paths
from ansible_collections.natsops.jetstream.plugins.plugin_utils.delegation import is_local
from ansible_collections.natsops.jetstream.plugins.plugin_utils.installed import Json, ModuleAction
from ansible_collections.natsops.jetstream.plugins.plugin_utils.terminal import flush_each_line

# Ansible's main process imports the actions of a runbook, and its workers run them. It does not import an action that
# meta/runtime.yml routes a module to, so a playbook of the user needs PYTHONUNBUFFERED.
flush_each_line()


class CheckedAction(ModuleAction):
    """An action whose modules fail unless their results prove a success."""

    #: Whether relative paths start in the directory where the user ran the command.
    from_user_directory = False
    #: Whether a call of `attempt` has found the host unreachable.
    host_unreachable = False

    def run(self, tmp: t.Any = None, task_vars: t.Any = None) -> Json:
        """Begin the task."""
        local = is_local(self._connection.transport)
        self.from_user_directory = local and relative_paths.is_own_playbook(task_vars or {})
        if self.from_user_directory:
            # Ansible starts local modules there. This covers commands, and paths in the environment.
            self._loader.set_basedir(os.getcwd())
        return super().run(tmp, task_vars)

    def execute(self, name: str, args: Json, task_vars: Json, *, wrap_async: bool = False) -> Json:
        """Run a module, and return its result. That of an asynchronous task only names the job."""
        args = relative_paths.absolute_options(args) if self.from_user_directory else args
        if is_local(self._connection.transport):
            args = host_files.with_declared(args, task_vars, self._templar)
        result = super().execute(name, args, task_vars, wrap_async=wrap_async)
        return result if self._task.async_val else evidence.with_evidence(name, result)

    def attempt(self, call: t.Callable[[], Json], task_vars: Json) -> Json:
        """The result of `call`. Ansible's own errors become failed results, so that a runbook still reports them.

        Ansible runs neither `rescue` nor `always` for a host that it has found unreachable.
        """
        try:
            result = call()
        except AnsibleConnectionFailure as exc:
            result = evidence.unreachable(str(task_vars.get("inventory_hostname")), exc)
        except AnsibleError as exc:
            result = evidence.not_run(exc)
        self.host_unreachable |= result.get("error") == "host_unreachable"
        # Ansible would remove its temporary directory after the task, and could find the host unreachable then.
        shell = self._connection._shell  # noqa: SLF001 - as Ansible's own actions do
        if not self.host_unreachable:
            with contextlib.suppress(AnsibleConnectionFailure):
                self._remove_tmp_path(shell.tmpdir)
        shell.tmpdir = None
        return result

    def command(self, options: Json, task_vars: Json) -> Json:
        """Run ansible.builtin.command, and return its result."""
        name = "ansible.builtin.command"
        return self.attempt(
            lambda: evidence.with_evidence(name, dict(self._execute_module(name, options, task_vars=task_vars))),
            task_vars,
        )
