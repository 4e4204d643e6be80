# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What stops and starts the servers: Ansible on their inventory hosts, the user's commands, or a StatefulSet."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError

from . import cluster, commands
from .facts import Preview
from .hosts import HostedServer, HostError, UnreachableError, hosted_server
from .modules import COMMAND, Ask
from .results import Picture, Server
from .statefulset import StatefulSet
from .variables import ClusterVariables

_FORM = "Specify each command as an argument list, such as {n1: {stop: [docker, stop, n1]}}."


class Supervisor(t.Protocol):
    """Each method returns what it did, for the report. All raise InputError."""

    def can(self, verb: str, server: str) -> bool:
        """Whether there is a way to `stop`, `wipe` or `start` this server."""

    def preview(self, verb: str, server: Server, picture: Picture) -> str:
        """What that would do. Raises HostError if it would fail. It changes nothing."""

    def stop(self, server: str, *, dead: bool = False) -> str:
        """Stop the server, and keep it off. `dead`: a person has confirmed that it is off, so its host may be gone."""

    def wipe(self, server: str, store: str) -> str:
        """Give a stopped server an empty disk. `store`: the directory that it reported while it ran."""

    def start(self, server: str, *, dead: bool = False) -> str:
        """Let the server start. It does not wait for it."""


class Machines:
    """The supervisor outside of Kubernetes. For each verb, a server's command wins over its inventory host."""

    def __init__(self, ask: Ask, own: ClusterVariables) -> None:
        self._ask = ask
        self._own = own
        self._stopped: set[str] = set()

    def can(self, verb: str, server: str) -> bool:
        return bool(self.command(verb, server) or self.hosted(verb, server))

    def preview(self, verb: str, server: Server, picture: Picture) -> str:
        hosted = self.hosted(verb, server["name"])
        return hosted.preview(verb, server, picture) if hosted else f"runs the {verb} command"

    def stop(self, server: str, *, dead: bool = False) -> str:  # noqa: ARG002 - a machine knows no difference
        detail = self.run("stop", server)
        self._stopped.add(server)
        return detail

    def wipe(self, server: str, store: str) -> str:
        hosted = self.hosted("stop", server)
        if hosted and hosted.is_running():
            raise HostError(
                f"{server} was not wiped: its service is running. Find out what restarts it, and rerun the runbook."
            )
        return self.run("wipe", server, store)

    def start(self, server: str, *, dead: bool = False) -> str:  # noqa: ARG002 - a machine knows no difference
        if server in self._stopped and self.command("start", server) and (hosted := self.hosted("stop", server)):
            hosted.set_autostart(restore=True)  # The command does not know that the stop has disabled the service.
        return self.run("start", server)

    def run(self, verb: str, server: str, store: str = "") -> str:
        """Run any operation that the server has, also `copy`. Raises HostError if it fails."""
        if hosted := self.hosted(verb, server):
            return hosted.run(verb, store)
        seconds = self._own["wait_timeout"]
        done = self._ask(COMMAND, commands.options_of(verb, self.command(verb, server), seconds))
        if failure := commands.failure_of(verb, server, done, seconds):
            raise HostError(failure)
        return ""

    def command(self, verb: str, server: str) -> list[str]:
        """The server's entry in `jetstream_commands`; empty if it has none."""
        given = self._own["commands"] or {}
        entry = (given.get(cluster.matching(server, given)) or {}) if isinstance(given, dict) else None
        if not isinstance(entry, dict):
            raise InputError(
                f"Nothing was changed: jetstream_commands has no valid {verb} command for {server}. {_FORM}"
            )
        return entry.get(verb) or []

    def hosted(self, verb: str, server: str) -> HostedServer | None:
        """The server on its inventory host, if this operation goes through that."""
        return None if self.command(verb, server) else hosted_server(self._own, server)


def supervisor_of(ask: Ask, own: ClusterVariables) -> Supervisor:
    """The StatefulSet if the inventory names one. But salvage removes its server, and would never release the pod."""
    return StatefulSet(ask, own) if own.get("kubernetes") and own["verb"] != "salvage" else Machines(ask, own)


def previews(supervisor: Supervisor, verb: str, picture: Picture, servers: t.Iterable[str]) -> dict[str, Preview]:
    """What the verb would do to each of the servers that has it, or why it would fail."""

    def of(name: str) -> Preview:
        server: Server = {**cluster.server_of(picture, name), "name": name}
        try:
            return {"effect": supervisor.preview(verb, server, picture), "problem": "", "unreachable": False}
        except HostError as exc:
            return {"effect": "", "problem": str(exc), "unreachable": isinstance(exc, UnreachableError)}

    return {name: of(name) for name in servers if supervisor.can(verb, name)}


def need_verbs(supervisor: Supervisor, servers: t.Iterable[str], *verbs: str) -> None:
    """Raise InputError unless each server has a host or well-formed commands for these verbs, or is a pod."""
    if not isinstance(supervisor, Machines):
        return
    lacking = [
        f"{verb} {name}"
        for name in servers
        for verb in verbs
        if not (supervisor.can(verb, name) and isinstance(supervisor.command(verb, name), list))
    ]
    if lacking:
        raise InputError(
            f"Nothing was changed: jetstream_commands has no valid command to {', '.join(lacking)}. {_FORM} "
            "Alternatively, add each server to the inventory, under its name or with jetstream_server_name. On "
            "Kubernetes, set jetstream_kubernetes."
        )


def preflight(supervisor: Supervisor, server: Server, picture: Picture, *verbs: str) -> str:
    """What these verbs will do to a server. Raises InputError if one of them would fail."""
    try:
        return "; ".join(filter(None, [supervisor.preview(verb, server, picture) for verb in verbs]))
    except HostError as exc:
        raise InputError(f"Nothing was changed. {exc}") from None
