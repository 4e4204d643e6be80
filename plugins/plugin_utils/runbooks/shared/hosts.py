# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Stops, starts, copies and wipes the servers that are inventory hosts, through Ansible."""

from __future__ import annotations

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.plugin_utils.delegation import is_local

from ..report import Json, sentence_of
from . import autostart
from .commands import timeout_of
from .modules import COMMAND, SERVER_STORE, SERVICE, Host, R, ServerStore, Service, has_failed
from .results import Command, Picture, Server
from .variables import ClusterVariables

DELETE_INSTEAD = "To delete each old store once other servers have its data, set replace_disks_keep_store to false."
_SERVICE = "nats-server"
# Machines behind one address differ in one of these.
_LOGIN = ("ansible_port", "ansible_ssh_port", "ansible_user", "ansible_ssh_common_args")
# Such a unit can run, but systemd cannot start it after a stop.
_NOT_RESTARTABLE = ("transient", "masked", "masked-runtime")


class HostError(InputError):
    """An operation on a server's machine has failed, or would fail. The repair of a dead server can do without it."""


class UnreachableError(HostError):
    """Ansible cannot connect to the host."""


class SharedServiceError(InputError):
    """The inventory leads to the service of another, live server. This refuses a plan."""

    def __init__(self, problem: str) -> None:
        super().__init__(f"Nothing was changed: {problem}")
        self.problem = problem


class HostedServer:
    """A server that runs as a service of an inventory host. Every method raises HostError."""

    def __init__(self, server: str, host: Host, own: ClusterVariables) -> None:
        self.host = host
        self._server = server
        self._own = own

    @property
    def _service(self) -> str:
        of_role = self._own.get("service") or _SERVICE
        return of_role if of_role != _SERVICE else self.host.variable("jetstream_service") or _SERVICE

    @property
    def location(self) -> tuple[str, ...]:
        """The address, the login and the service."""
        variable = self.host.variable
        local = is_local(variable("ansible_connection"))
        address = "the controller" if local else variable("ansible_host") or self.host.name
        return address, *map(variable, _LOGIN), self._service

    def preview(self, verb: str, server: Server, picture: Picture) -> str:
        """What `run` would do."""
        if verb in ("wipe", "copy"):
            store = self._change_store(verb, server.get("store_dir") or "", check=True)["store"]
            if self._deletes(verb):
                return f"deletes {self.host.name}:{store}"
            return f"{'moves' if verb == 'wipe' else 'copies'} {self.host.name}:{store} aside"
        service = self._change_service({"state": "stopped"}, check=True)
        if service["changed"]:
            self._need_own_service(picture)
            if verb == "start" and (kind := service.get("status", {}).get("UnitFileState")) in _NOT_RESTARTABLE:
                raise HostError(
                    f"The unit {self._service} on {self.host.name} is {kind}, so it would not start again. Install or "
                    "unmask it, or define a start command for the server in jetstream_commands."
                )
        elif server.get("alive"):
            raise HostError(
                f"{self._server} responds, but the service {self._service} is not running on {self.host.name}. Check"
                " jetstream_service and ansible_host."
            )
        where = f"{self._service} on {self.host.name}"
        return f"stops and disables {where}" if verb == "stop" else f"starts {where} with its previous boot setting"

    def run(self, verb: str, store: str = "") -> str:
        """Stop, start, wipe or copy it. `store`: the directory that the server has reported."""
        if verb in ("wipe", "copy"):
            done = self._change_store(verb, store)
            if self._deletes(verb):
                return f"deleted the data in {self.host.name}:{done['store']}"
            target = done["target"]
            return f"the data is kept in {self.host.name}:{target}" if target else "the store is already empty"
        starts = verb == "start"
        # Disabled, it stays off after a reboot too.
        self.set_autostart(restore=starts)
        self._change_service({"state": "started" if starts else "stopped"})
        return f"{self._service} on {self.host.name} is {'started' if starts else 'stopped and disabled'}"

    def set_autostart(self, *, restore: bool) -> None:
        """Keep the service from starting at boot, or undo that."""
        argv = autostart.command(self._service, restore=restore)
        done = self.host.run(COMMAND, {"argv": argv, "expand_argument_vars": False}, self._timeout("stop"))
        if done.get("rc") == autostart.UNSUPPORTED:
            self._change_service({"enabled": restore})
        else:
            result: Command = {**done, "msg": done.get("stderr") or done.get("msg", "")}
            self._checked(result, f"change the boot setting of {self._service}", "")

    def measure(self, store: str) -> ServerStore:
        """The sizes of the store and of its disk, and the old stores there."""
        options = {"operation": "measure", "reported": store}
        done = self.host.run(SERVER_STORE, options, self._timeout("wipe"), check=True)
        return self._checked(done, f"measure the store of {self._server}", "")

    def old_stores(self, store: str) -> list[str]:
        """The directories that wipes have left, each with the host's name."""
        return [f"{self.host.name}:{path}" for path in self.measure(store)["old_stores"]]

    def is_running(self) -> bool:
        """Whether the service runs."""
        return self._change_service({"state": "stopped"}, check=True)["changed"]

    def read(self, first: int | None = None) -> ServerStore:
        """The fingerprint of the store, and with `first` a part of its files."""
        options = {"operation": "read", "store_dir": self.host.variable("jetstream_store_dir"), "first": first}
        # -vvv would print the messages.
        done = self.host.run(SERVER_STORE, options, self._timeout("fetch"), check=True, no_log=first is not None)
        return self._checked(done, f"read the store of {self._server}", "")

    def _need_own_service(self, picture: Picture) -> None:
        """Raise InputError if the inventory leads to the service of another, live server."""
        for name in (one["name"] for one in picture["servers"] if one["alive"] and one["name"] != self._server):
            other = hosted_server(self._own, name)
            if other and other.location == self.location:
                raise SharedServiceError(
                    f"the inventory maps {self._server} and {name} to the same service, "
                    f"{self._service} on {self.location[0]}. Correct ansible_host, ansible_connection or "
                    "jetstream_service."
                )

    def _change_service(self, state: Json, *, check: bool = False) -> Service:
        done = self.host.run(SERVICE, {"name": self._service, **state}, self._timeout("stop"), check=check)
        remedy = "Check jetstream_service, and that the remote user can become root."
        return self._checked(done, f"control the service {self._service}", remedy)

    def _deletes(self, verb: str) -> bool:
        return verb == "wipe" and self._own.get("keep_store") is False

    def _change_store(self, verb: str, reported: str, *, check: bool = False) -> ServerStore:
        if not reported:
            raise HostError(
                f"{self._server} has not reported its store directory. Start the server, and rerun the runbook."
            )
        operation, configured = "delete" if self._deletes(verb) else verb, self.host.variable("jetstream_store_dir")
        options = {"operation": operation, "store_dir": configured, "reported": reported}
        done = self.host.run(SERVER_STORE, options, self._timeout("wipe" if check else verb), check=check)
        remedy = f"Alternatively, define a {verb} command for the server in jetstream_commands."
        if verb == "wipe" and done.get("error") == "no_space":
            remedy = f"{DELETE_INSTEAD} {remedy}"
        return self._checked(done, f"{verb} the store of {self._server}", remedy)

    def _timeout(self, verb: str) -> float:
        return timeout_of(verb, self._own["wait_timeout"])

    def _checked(self, result: R, what: str, remedy: str) -> R:
        if not has_failed(result):
            return result
        cause = " ".join(sentence_of(result).split()).rstrip(".: ")
        if result.get("error") == "host_unreachable":
            raise UnreachableError(f"{cause}.")
        raise HostError(f"Cannot {what} on host {self.host.name}: {cause}. {remedy}".strip())


def hosted_server(own: ClusterVariables, server: str) -> HostedServer | None:
    """The server on its inventory host, if it has one. The inventory plugin also lists pods, which do not count."""
    host = None if own.get("kubernetes") else own["hosts"](server)
    return HostedServer(server, host, own) if host else None
