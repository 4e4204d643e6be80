# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What stops and starts the servers: the user's commands, or a StatefulSet."""

from __future__ import annotations

import typing as t

from ..inputs import InputError
from ..looks.asking import Ask
from ..report import Json, sentence_of
from .statefulset import StatefulSet


class Supervisor(t.Protocol):
    """Each method returns what it did, for the report. All raise InputError."""

    def can(self, verb: str, server: str) -> bool:
        """Whether there is a way to C(stop), C(wipe) or C(start) this server."""

    def stop(self, server: str, *, dead: bool = False) -> str:
        """Stop the server, and keep it off. C(dead): a person has confirmed that it is off, so its host may be gone."""

    def wipe(self, server: str) -> str:
        """Give a stopped server an empty disk."""

    def start(self, server: str, *, dead: bool = False) -> str:
        """Let the server start. It does not wait for it."""


class Commands:
    """The commands of C(jetstream_commands). They run on the play's host."""

    def __init__(self, ask: Ask, commands: t.Mapping[str, t.Mapping[str, t.Sequence[str]]]) -> None:
        self._ask = ask
        self._commands = commands

    def can(self, verb: str, server: str) -> bool:
        return bool((self._commands.get(server) or {}).get(verb))

    def stop(self, server: str, *, dead: bool = False) -> str:
        try:
            return self._run("stop", server)
        except InputError:
            if not dead:
                raise
            return "its command failed, and it does not answer"

    def wipe(self, server: str) -> str:
        return self._run("wipe", server)

    def start(self, server: str, *, dead: bool = False) -> str:  # noqa: ARG002 - a command knows no difference
        return self._run("start", server)

    def _run(self, verb: str, server: str) -> str:
        done = self._ask("ansible.builtin.command", {"argv": self._commands[server][verb]})
        if done.get("rc") != 0:
            # Not the command itself: it may have a password in it.
            why = str(done.get("stderr") or sentence_of(done))[-200:].rstrip(".")
            raise InputError(f"The command {verb} of {server} failed: {why}. Correct it, and run this again.")
        return ""


def supervisor_of(ask: Ask, own: Json) -> Supervisor:
    """The StatefulSet if the inventory names one, else the commands."""
    return StatefulSet(ask, own) if own.get("kubernetes") else Commands(ask, own["commands"] or {})


def need_commands(own: Json, servers: t.Iterable[str], *verbs: str) -> None:
    """Raise InputError unless each server has these commands, or a StatefulSet runs it."""
    if own.get("kubernetes"):
        return
    given = own["commands"] if isinstance(own["commands"], dict) else {}
    lacking = [f"{verb} of {name}" for name in servers for verb in verbs if not _words(given.get(name), verb)]
    if lacking:
        raise InputError(
            f"Nothing was touched: jetstream_commands has no {', '.join(lacking)}. Give each as a list of words, such"
            " as {n1: {stop: [ssh, n1, sudo, systemctl, stop, nats-server]}}. On Kubernetes, set jetstream_kubernetes"
            " instead."
        )


def _words(commands: t.Any, verb: str) -> bool:
    return isinstance(commands, dict) and isinstance(commands.get(verb), list) and bool(commands[verb])
