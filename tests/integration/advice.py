# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Follows the advice of findings as an operator does: each command is taken from the output, and run in a shell."""

from __future__ import annotations

import contextlib
import json
import os
import pty
import re
import shlex
import subprocess
import termios
from typing import Any

from integration.cluster import kit
from integration.runbook import Ran, Runbooks
from servers import wait_for
from servers.binaries import nats_cli
from servers.server import Endpoint

_WORD = r"""(?:'[^']*'|"[^"]*"|[^\s'"])+?"""
_COMMAND = re.compile(
    rf"(?:ansible-playbook|ansible \S+ -m|nats (?:stream|consumer)|df)(?: {_WORD})+?(?=[.,)]+(?: |$)|$| +#)"
)
_CURSOR_REQUEST = b"\x1b[6n"


def commands(text: str) -> list[str]:
    """The commands in a remedy or a line under next. Those that `&&` joins are one."""
    return _COMMAND.findall(text)


def in_terminal(endpoint: Endpoint, command: str, home: os.PathLike[str], answer: str = "y") -> str:
    """Run a command line whose `nats` is logged in to the account APP, answer its questions, and return its output."""
    nats = shlex.join([str(nats_cli()), *endpoint.cli_arguments("app")])
    ours, theirs = pty.openpty()
    termios.tcsetwinsize(ours, (50, 200))
    environment = {"PATH": os.defpath, "HOME": home, "XDG_CONFIG_HOME": home, "TERM": "dumb"}
    script = ["timeout", "--foreground", "120", "bash", "-c", f'nats() {{ {nats} "$@"; }}; {command}']
    output, replies = b"", 0
    with subprocess.Popen(script, stdin=theirs, stdout=theirs, stderr=theirs, env=environment) as process:
        os.close(theirs)
        with open(ours, "r+b", buffering=0) as terminal, contextlib.suppress(OSError):  # EIO: the command has ended
            while data := terminal.read(4096):
                output += data
                # A prompt asks twice for the cursor position before it reads the answer.
                while replies < output.count(_CURSOR_REQUEST):
                    replies += 1
                    terminal.write(b"\x1b[50;200R" if replies % 2 else f"{answer}\r\x1b[1;1R".encode())
    text = output.decode(errors="replace")
    assert process.returncode == 0, f"{command}\n{text}"
    return text


class Operator:
    """Reads the findings of assess, or with `options` those of jetstream_cluster_info, and runs their commands."""

    def __init__(self, books: Runbooks, options: dict[str, Any] | None = None) -> None:
        self.books = books
        self._options = options
        #: The lines under next of the last assess.
        self.next: list[str] = []
        if options is not None:
            # A module's commands name no inventory, so they use the default one.
            inventory = books.home / "default-inventory.json"
            host = {"ansible_connection": "local", **books.variables()}
            inventory.write_text(json.dumps({"all": {"hosts": {"localhost": host}}}), encoding="utf-8")
            books.environment["ANSIBLE_INVENTORY"] = str(inventory)

    def findings(self, *ids: str) -> list[dict[str, Any]]:
        """The current findings with these ids."""
        if self._options is None:
            ran = self.books.run("assess")
            assert ran.code == 0, ran.output
            self.next, result = ran.report["next"], ran.report["details"]
        else:
            result = kit.run("cluster_info", self.books.cluster, **self._options)
        return [one for one in result["findings"] if one["id"] in ids]

    def run(self, command: str) -> Ran | None:
        """Run a command as printed, and confirm its plan or question. It must succeed."""
        if not command.startswith("ansible"):
            in_terminal(self.books.cluster, command, self.books.home)
            return None
        ran = self.books.follow(command)
        assert ran.code == 0, ran.output
        return ran

    def run_next(self, verb: str) -> Ran | None:
        """Run the only command of this runbook under next."""
        (command,) = (one for one in self.next if one.startswith(f"ansible-playbook natsops.jetstream.{verb} "))
        return self.run(command)

    def wait_gone(self, *ids: str) -> None:
        """Wait until these findings are gone. Replicas and mirrors need time after a command."""
        wait_for(lambda: not self.findings(*ids), 120, f"the end of {ids}")
