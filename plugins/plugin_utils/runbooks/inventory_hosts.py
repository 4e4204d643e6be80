# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the inventory host of a server, and runs modules there."""

from __future__ import annotations

import contextlib
import functools
import shlex
import typing as t

from ansible.errors import AnsibleError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.plugin_utils import evidence
from ansible_collections.natsops.jetstream.plugins.plugin_utils.delegation import (
    IDENTIFY,
    Delegation,
    Overdue,
    prompted_passwords,
    time_limit,
)
from ansible_collections.natsops.jetstream.plugins.plugin_utils.installed import TESTED, TESTED_CORES

from .action import RunbookAction
from .report import Json, sentence_of
from .shared.cluster import matching
from .shared.hosts import HostError, UnreachableError
from .shared.modules import COMMAND, Host

#: Host variables with the name of the host's server: the user's, and that of the inventory plugin.
_NAMES = ("jetstream_server_name", "natsops_name")
_UNTESTED = "This ansible-core is untested. Use {}.{}, or define jetstream_commands.".format(*TESTED_CORES[1])


class HostsAction(RunbookAction):
    """An action whose runbook can reach the hosts of the servers."""

    #: On an untested ansible-core: the loop items of the task that identifies the hosts which this action has used.
    to_identify: tuple[Json, ...] = ()

    def hosts(self, task_vars: Json) -> t.Callable[[str], Host | None]:
        """The function that finds a server's host. It reads the inventory at its first call."""
        by_server = functools.cache(lambda: _hosts_by_server(task_vars))

        @functools.cache
        def find(server: str) -> Host | None:
            names = by_server().get(matching(server, by_server()), [])
            if len(names) > 1:
                raise InputError(
                    f"Nothing was changed: several inventory hosts match server {server}: {', '.join(names)}. Correct "
                    "their jetstream_server_name."
                )
            return _Host(self, names[0], task_vars) if names else None

        return find

    def delegation(self, host: str) -> Delegation:
        """This task for another host."""
        there = Delegation(self._task, self._templar, host)
        if not TESTED:
            command = shlex.join(["sh", "-c", IDENTIFY])
            self.to_identify += ({"host": host, "connection": there.task.connection, "command": command},)
        return there

    def identity(self, host: str) -> Json:
        """The result of that task for a host."""
        return next((one for one in self._task.args.get("identities") or () if one["common_host"]["host"] == host), {})

    @contextlib.contextmanager
    def delegated(self, there: Delegation, task_vars: Json, *, no_log: bool) -> t.Iterator[RunbookAction]:
        """This action with a connection to another host."""
        there.task.no_log = self._task.no_log or no_log
        connection, context = there.connect(prompted_passwords(self._play_context, task_vars))
        with contextlib.closing(connection):
            yield RunbookAction(there.task, connection, context, self._loader, there.templar, self._shared_loader_obj)


def _hosts_by_server(task_vars: Json) -> dict[str, list[str]]:
    """A host that the user has assigned to a server wins over one that only has its name."""
    assigned: dict[str, list[str]] = {}
    others: dict[str, list[str]] = {}
    for host in map(str, task_vars["groups"]["all"]):
        given, discovered = None, None
        with contextlib.suppress(AnsibleError):  # The variables of other hosts may be in a vault that is closed.
            given, discovered = map(task_vars["hostvars"][host].get, _NAMES)
        (assigned if given else others).setdefault(str(given or discovered or host), []).append(host)
    return {**others, **assigned}


class _Host:
    """See `Host`."""

    def __init__(self, action: HostsAction, name: str, task_vars: Json) -> None:
        self.name = name
        self._action = action
        self._task_vars = task_vars

    @functools.cached_property
    def _there(self) -> Delegation:
        return self._action.delegation(self.name)

    def variable(self, name: str) -> str:
        with self._ansible_errors():
            return str(self._there.value(name, ""))

    def run(self, module: t.Any, options: Json, seconds: float, *, check: bool = False, no_log: bool = False) -> t.Any:
        if not (TESTED or check):
            self._prove_identity(seconds)
        return self._run(module, options, seconds, check=check, no_log=no_log)

    def _prove_identity(self, seconds: float) -> None:
        """Raise HostError unless the connection leads to the same machine and user as `delegate_to`."""
        expected = self._action.identity(self.name)
        if expected.get("unreachable"):
            raise UnreachableError(f"Host {self.name} is unreachable.")
        found = self._run(COMMAND, {"argv": ["sh", "-c", IDENTIFY]}, seconds).get("stdout")
        if not found or found not in expected.get("stdout", ""):
            raise HostError(f"Cannot prove that the connection leads to host {self.name} and its user. {_UNTESTED}")

    def _run(self, module: t.Any, options: Json, seconds: float, *, check: bool = False, no_log: bool = False) -> t.Any:
        try:
            with (
                time_limit(seconds),
                self._ansible_errors(),
                self._action.delegated(self._there, self._task_vars, no_log=no_log) as action,
            ):
                return action.asking(self._there.variables)(module, options, check=check)
        except Overdue:
            raise HostError(
                f"{module} timed out after {seconds:g} s on host {self.name}. Check the host, or raise the runbook's "
                "wait_timeout."
            ) from None

    @contextlib.contextmanager
    def _ansible_errors(self) -> t.Iterator[None]:
        try:
            yield
        except AnsibleError as exc:
            cause = sentence_of(evidence.not_run(exc))
            raise HostError(f"Cannot use the inventory variables of host {self.name}: {cause}") from None
        except (AttributeError, LookupError, TypeError, ValueError) as exc:
            if TESTED or isinstance(exc, InputError):
                raise
            raise HostError(f"Cannot connect to host {self.name} ({type(exc).__name__}). {_UNTESTED}") from None
