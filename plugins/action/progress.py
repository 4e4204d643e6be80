# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Show live progress: the module writes it into a file on its host, and this action plugin reads the last line.

meta/runtime.yml routes the modules with the option progress here.
"""

from __future__ import annotations

import contextlib
import copy
import hashlib
import json
import os
import pathlib
import re
import secrets
import shlex
import signal
import threading
import time
import typing as t

from ansible import constants
from ansible.errors import AnsibleError
from ansible.utils.display import Display
from ansible_collections.natsops.jetstream.plugins.module_utils._base import text
from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import replace_file
from ansible_collections.natsops.jetstream.plugins.module_utils._base.progress import TEMPORARY
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import shown
from ansible_collections.natsops.jetstream.plugins.plugin_utils.installed import LOCAL, TESTED
from ansible_collections.natsops.jetstream.plugins.plugin_utils.sentence import SentenceAction, several_hosts
from ansible_collections.natsops.jetstream.plugins.plugin_utils.terminal import on_terminal

#: Seconds before the first line is shown, between two looks at the file, and between two lines of a log.
PATIENCE, LOOK, LOG = 2.0, 1.0, 10.0
#: Seconds before a log says that the same wait goes on, and before it gives its reason again.
STILL, AGAIN = 30.0, 300.0
#: The plugins on which a second command beside the module is tested. With others, it could disturb the module.
_CONNECTIONS = (LOCAL, "ansible.plugins.connection.ssh", ".mitogen_local", ".mitogen_ssh")
_EXPANDED = re.compile(r"(^~[\w.-]*/|\$[A-Za-z_]\w*|\$\{[A-Za-z_]\w*\})", re.ASCII)


class ActionModule(SentenceAction):
    """Runs the module as Ansible does. Meanwhile a thread shows the module's progress."""

    def run_module(self, args: dict[str, t.Any], task_vars: dict[str, t.Any], *, wrap_async: bool) -> dict[str, t.Any]:
        """Run the module. Nothing is shown with `no_log`, and with `async`, because Ansible does not wait for it."""
        mode = str(args.get("progress") or "auto")
        silent = self._task.async_val or self._task.no_log or mode == "none"
        follows = not silent and TESTED and type(self._connection).__module__.endswith(_CONNECTIONS)
        follower = self._follow(args, mode, task_vars) if follows else None
        try:
            return super().run_module(args, task_vars, wrap_async=wrap_async)
        finally:
            if follower:
                follower.stop()

    def _follow(self, args: dict[str, t.Any], mode: str, task_vars: dict[str, t.Any]) -> Follower:
        # The module creates and deletes this file. So it also works if the module runs as another user (become).
        path = args.setdefault("progress_file", f"{TEMPORARY}{secrets.token_hex(8)}")
        host = several_hosts(task_vars)
        redraw = mode == "line" or (mode == "auto" and not host and on_terminal())
        reader = self._another()
        follower = Follower(lambda: reader.last_line(path), host, redraw=redraw)
        follower.start()
        return follower

    def _another(self) -> ActionModule:
        """Return a copy for the thread. A connection and its become plugin remember one running command each."""
        self._connection._connect()  # noqa: SLF001 - Mitogen can connect only in the thread of the action
        other = copy.copy(self)
        connection = copy.copy(self._connection)
        if connection.become:
            connection.set_become_plugin(copy.copy(connection.become))
        other._connection = connection  # noqa: SLF001 - its own class
        return other

    def last_line(self, path: str) -> str:
        """Return the last line of a file on the host, or nothing if there is no such file yet."""
        command = f"tail -n 1 {shell_path(path)} 2>/dev/null || true"
        return str(self._low_level_execute_command(command).get("stdout") or "")


class Follower(threading.Thread):
    """Shows the last line of a progress file again and again, until `stop` is called.

    It runs in a worker process, and Ansible kills that process if the user presses Ctrl-C. All processes share one
    lock for what they display. If a process dies while it has this lock, Ansible waits for ever. So a signal first lets
    this thread finish its line.
    """

    def __init__(self, read: t.Callable[[], str], host: str, *, redraw: bool) -> None:
        super().__init__(daemon=True)
        self._read = read
        self._host = f"{host}: " if host else ""
        self._redraw = redraw
        self._ended = threading.Event()
        self._interrupted = False
        self._displaying = threading.Lock()
        self._drawn = False
        self._handlers: dict[int, t.Any] = {}

    def start(self) -> None:
        """Start the thread. Call this in the main thread, which gets the signals."""
        for number in (signal.SIGINT, signal.SIGTERM):
            self._handlers[number] = signal.signal(number, self._interrupt)
        super().start()

    def _interrupt(self, number: int, _frame: t.Any) -> None:
        self._interrupted = True
        self._ended.set()
        if self._displaying.acquire(timeout=PATIENCE):
            self._displaying.release()
        signal.signal(number, self._handlers[number])
        os.kill(os.getpid(), number)

    def run(self) -> None:
        """Read and show."""
        # A signal must reach the main thread of Ansible's worker process. Otherwise Ctrl-C does not end the run.
        signal.pthread_sigmask(signal.SIG_BLOCK, (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGQUIT))
        pause, logged, last = PATIENCE, -LOG, ""
        while not self._ended.wait(pause):
            pause = LOOK
            if not self._redraw and time.monotonic() - logged < LOG:
                continue
            try:
                line = json.loads(self._read())
                said = sentence(line)
            except (ValueError, KeyError, TypeError, AnsibleError):
                continue  # No line yet, half a line, or the host does not answer. The module reports lasting errors.
            if line["waiting"] and not self._redraw:
                said = self._once(line, said)
            if said and not self._ended.is_set() and (self._redraw or said != last):
                self._show(self._host + said)
                logged, last = time.monotonic(), said
        if self._drawn:
            self._display("\r\x1b[K", screen_only=True, newline=False)

    def _once(self, line: dict[str, t.Any], said: str) -> str:
        """A log keeps its lines. So it names a wait once, and then only says now and then that it goes on."""
        # Each task has a process of its own. Ansible makes this directory for one run, and removes it.
        key = hashlib.sha256(f"{self._host}{line['waiting']}".encode(errors="replace")).hexdigest()
        mark = pathlib.Path(constants.DEFAULT_LOCAL_TMP, f"natsops-wait-{key}")
        with contextlib.suppress(OSError):  # without the mark, the line is only shown once more
            since = time.time() - mark.stat().st_mtime if mark.exists() else AGAIN
            if since < AGAIN:
                if min(since, line["waited"]) < STILL:
                    return ""
                said = f"Still waiting ({text.duration(line['waited'])})"
            replace_file(str(mark), b"")
        return said

    def _show(self, text: str) -> None:
        if self._redraw:
            # A longer line would wrap, and the next one could not replace it.
            self._display(f"\r\x1b[K{text[: Display().columns]}\r", screen_only=True, newline=False)
            self._drawn = True
        else:
            self._display(text)

    def _display(self, text: str, **options: t.Any) -> None:
        with self._displaying:
            if not self._interrupted:
                Display().display(text, **options)

    def stop(self) -> None:
        """End the thread. Before that, it clears its line on the terminal."""
        self._ended.set()
        self.join(timeout=5.0)
        for number, handler in self._handlers.items():
            signal.signal(number, handler)


def shell_path(path: str) -> str:
    """Return a path as one word for a shell. The shell expands `~` and variables in it, as the module does."""
    word = ""
    for index, part in enumerate(_EXPANDED.split(path)):
        if index % 2:
            word += part if part.startswith("~") else f'"{part}"'
        elif part:
            word += shlex.quote(part)
    return word


def sentence(line: dict[str, t.Any]) -> str:
    """Return a line of the file as text, such as `ORDERS: 1.2 GiB of 4.0 GiB (30 %), 98.1 MiB/s, 29 s left`."""
    said = _state(line)
    return f"{shown(line['account'])} > {said}" if said and line.get("account") else said


def _state(line: dict[str, t.Any]) -> str:
    if line["waiting"]:
        return f"{shown(line['waiting'])} ({text.duration(line['waited'])})"
    if line.get("said"):
        return shown(line["said"])
    (done, total), (streams, all_streams), rate = line["bytes"], line["streams"], line["rate"]
    parts = []
    if total:
        parts.append(f"{text.size(done)} of {text.size(total)} ({done * 100 // total} %)")
    if rate:
        parts.append(f"{text.size(rate)}/s")
    if (line.get("left") or 0) >= 1:
        parts.append(f"{text.duration(line['left'])} left")
    if all_streams > 1 and (streams or parts):
        parts.append(f"{streams:,} of {text.count(all_streams, 'stream')}")
    names = ", ".join(shown(name) for name in line["now"])
    return f"{names}: {', '.join(parts)}" if names and parts else ", ".join(parts)
