# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Lets an action run modules on other inventory hosts, with their connection and `become`.

`delegate_to` gives a task one host. A rolling repair alternates between the servers' hosts and the managed node, and
each step depends on the one before. So the action opens the other connections itself, through Ansible's plugin loaders.

Those are internals. On an untested ansible-core, a task with `delegate_to` first runs `IDENTIFY` on each host, and the
action changes nothing there unless its own connection gives the same output.
"""

from __future__ import annotations

import contextlib
import os
import signal
import time
import typing as t

from ansible import constants
from ansible.errors import AnsibleError
from ansible.module_utils.parsing.convert_bool import boolean
from ansible.playbook.play_context import PlayContext
from ansible.plugins import loader

Json = dict[str, t.Any]
#: Prints the user and the machine. Containers share the boot ID of their host, but not its process namespace.
IDENTIFY = 'echo "<$(id -u)@$(uname -n)" $(cat /proc/sys/kernel/random/boot_id; readlink /proc/self/ns/pid)">"'


class Overdue(BaseException):
    """A time limit has passed. It is no Exception, because Ansible's plugins catch those and retry."""


class Delegation:
    """A copy of a task for another host. `variables` and `templar` are that host's. Raises AnsibleError."""

    def __init__(self, task: t.Any, templar: t.Any, host: str) -> None:
        self.task = task.copy()
        self.task.delegate_to = host
        found, name = task.get_variable_manager().get_delegated_vars_and_hostname(templar, self.task, {})
        self.variables: Json = {
            "ansible_facts": {},
            **found["ansible_delegated_vars"][name],
            "inventory_hostname": host,
        }
        self.templar = templar.copy_with_new_env(available_variables=self.variables)
        # The play's settings are for the managed node: `connection: local`, the repository's owner, a NATS login.
        self.task.delegate_to, self.task.environment, self.task.module_defaults = None, [], []
        self.task.become, self.task.become_user = True, "root"
        # Not the task's: Ansible has replaced that with the connection of the managed node.
        of_play = self.templar.template(task.get_play().connection)
        self.task.connection = "ssh" if is_local(of_play) else of_play

    def value(self, name: str, default: t.Any = None) -> t.Any:
        """A variable of the host."""
        return default if self.variables.get(name) is None else self.templar.template(self.variables[name])

    def connect(self, passwords: t.Mapping[str, str]) -> tuple[t.Any, t.Any]:
        """The connection to the host, and its play context. `passwords`: as `prompted_passwords` returns them."""
        context = PlayContext(self.task.get_play()).set_task_and_variable_override(
            self.task, self.variables, self.templar
        )
        context.post_validate(self.templar)
        context.remote_addr = context.remote_addr or self.variables["inventory_hostname"]
        context.connection = self.value("ansible_connection", self.task.connection)
        connection = _load(
            loader.connection_loader, context.connection, context, None, ansible_playbook_pid=str(os.getppid())
        )
        plugins = {"connection": connection, "shell": connection._shell}  # noqa: SLF001 - as Ansible's own actions do
        if boolean(self.value("ansible_become", True)):
            plugins["become"] = _load(
                loader.become_loader, self.value("ansible_become_method", self.task.become_method)
            )
            connection.set_become_plugin(plugins["become"])
        # `timeout` and `retries` mean other things to a connection than to a task.
        keywords = {**self.task.dump_attrs(), "timeout": context.timeout, **passwords}
        del keywords["retries"]
        for kind, plugin in plugins.items():
            names = constants.config.get_plugin_vars(kind, plugin._load_name)  # noqa: SLF001 - the key of its options
            plugin.set_options(keywords, {name: self.value(name) for name in names if name in self.variables})
        return connection, context


def is_local(connection: str) -> bool:
    """Whether a connection plugin runs modules on the controller. Mitogen's is `mitogen_local`."""
    return connection.replace("_", ".").rpartition(".")[2] == "local"


def _load(plugins: t.Any, name: str, *arguments: t.Any, **named: t.Any) -> t.Any:
    plugin = plugins.get_with_context(name, *arguments, **named).object
    if plugin is None:
        raise AnsibleError(f"The plugin {name} is not installed.")
    return plugin


def prompted_passwords(context: t.Any, task_vars: Json) -> dict[str, str]:
    """The passwords of -k and -K. A variable of the managed node replaces them there, and is for no other host."""
    return {
        name: getattr(context, name)
        for name in ("password", "become_pass")
        if getattr(context, name) and task_vars.keys().isdisjoint(constants.MAGIC_VARIABLE_MAPPING[name])
    }


@contextlib.contextmanager
def time_limit(seconds: float) -> t.Iterator[None]:
    """Raise Overdue in the block after this time. The `timeout` of the task uses the same timer, and resumes."""

    def expire(*_signal: object) -> None:
        raise Overdue

    handler, began = signal.signal(signal.SIGALRM, expire), time.monotonic()
    outer, _interval = signal.setitimer(signal.ITIMER_REAL, seconds)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, outer and max(outer - (time.monotonic() - began), 1))
        signal.signal(signal.SIGALRM, handler)
