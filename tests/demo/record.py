# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Record the terminal session that README.md shows: ``python -m demo.record`` (make record).

Every command runs for real, in a terminal, against four nats-servers. The recording is an asciinema cast (version 2),
and docs/images/session.svg is drawn from it.
"""

from __future__ import annotations

import fcntl
import json
import os
import pty
import select
import struct
import subprocess
import sys
import tempfile
import termios
import time
from pathlib import Path

from demo import picture
from demo.app import App
from guides.blocks import ROOT
from guides.workplace import Workplace
from servers import Cluster, Options

WIDTH, HEIGHT = 118, 32
LONGEST_PAUSE = 0.5
# How long the end of each command can be read.
READING = 3.0
TIMEOUT = 600.0
IMAGES = ROOT / "docs" / "images"
PROMPT = "\x1b[1;32m$\x1b[0m "
SETTINGS = {
    # As the README recommends.
    **{f"ANSIBLE_DISPLAY_{kind}_HOSTS": "false" for kind in ("OK", "SKIPPED", "INCLUDED")},
    # This warning of ansible-core 2.22.1 has the path of its installation.
    "PYTHONWARNINGS": "ignore:DSA is deprecated::ansible._internal._ssh._ssh_agent",
}


class Recording:
    """The events of a cast, and the shell whose commands fill it."""

    def __init__(self, place: Workplace) -> None:
        self._place = place
        self._started = time.monotonic()
        self.events: list[tuple[float, str, str]] = []

    def show(self, text: str) -> None:
        """Add output that appears now."""
        self.events.append((round(time.monotonic() - self._started, 3), "o", text))

    def type(self, line: str) -> None:
        """Type a line at the prompt, and wait a moment as a person does."""
        self.show(PROMPT)
        time.sleep(0.8)
        for character in line:
            self.show(character)
            time.sleep(0.025)
        time.sleep(0.5)
        self.show("\r\n")

    def remark(self, text: str) -> None:
        """Type a comment."""
        self.type(f"# {text}")

    def run(self, command: str, code: int = 0) -> str:
        """Type a command, run it in a terminal and return what it printed. Raises SystemExit for another exit code."""
        self.type(command)
        printed, got = self._in_terminal(command)
        if got != code:
            raise SystemExit(f"{command} exited with {got} instead of {code}:\n{printed}")
        # Players cut pauses: several short ones stay.
        for _pause in range(round(READING / LONGEST_PAUSE)):
            time.sleep(LONGEST_PAUSE)
            self.show("")
        return printed

    def _in_terminal(self, command: str) -> tuple[str, int]:
        outer, inner = pty.openpty()
        fcntl.ioctl(inner, termios.TIOCSWINSZ, struct.pack("HHHH", HEIGHT, WIDTH, 0, 0))
        environment = {**self._place.environment, **SETTINGS, "TERM": "xterm-256color", "COLUMNS": str(WIDTH)}
        del environment["ANSIBLE_NOCOLOR"]
        process = subprocess.Popen(
            ["bash", "-c", self._place.replace(command)],
            cwd=self._place.home,
            env=environment,
            stdin=inner,
            stdout=inner,
            stderr=inner,
            start_new_session=True,
        )
        os.close(inner)
        printed, deadline = b"", time.monotonic() + TIMEOUT
        home, installed = str(self._place.home).encode(), str(ROOT / ".cache" / "collections").encode()
        while time.monotonic() < deadline:
            if select.select([outer], [], [], 0.2)[0]:
                try:
                    piece = os.read(outer, 65536)
                except OSError:
                    break
                # The directories of the recording stand for those that the guides name.
                piece = piece.replace(home, b"").replace(installed, b"/usr/share/ansible/collections")
                printed += piece
                self.show(piece.decode(errors="replace"))
        else:
            process.kill()
        os.close(outer)
        return printed.decode(errors="replace"), process.wait()

    def cast(self) -> str:
        """The recording as asciinema's JSON lines."""
        header = {
            "version": 2,
            "width": WIDTH,
            "height": HEIGHT,
            "idle_time_limit": LONGEST_PAUSE,
            "title": "natsops.jetstream: backup, restore, and the loss of a server",
        }
        return "".join(f"{json.dumps(entry)}\n" for entry in (header, *self.events))


def session(recording: Recording, cluster: Cluster, app: App) -> None:
    """What the picture shows."""
    playbook = "ansible-playbook -i inventory.yml natsops.jetstream"
    recording.run(f"{playbook}.backup")
    recording.remark("A stream is deleted by accident. Restore it:")
    recording.run("nats stream rm JOBS --force")
    recording.run(f"{playbook}.restore")
    victim = cluster.stream_leader("METRICS").name
    cluster.node(victim).kill()
    cluster.node(victim).wipe()
    recording.remark("Something is broken. Find out what:")
    recording.run(f"{playbook}.assess")
    recording.remark(f"The disk of {victim} is lost, with the only replica of METRICS. Plan the recovery:")
    plan = f"{playbook}.node_loss -e node_loss_server={victim} -e node_loss_disk=lost"
    recording.run(plan)
    recording.run(f"{plan} -e node_loss_confirm_dead={victim}")
    recording.show(PROMPT)
    missing = app.lost("METRICS")
    if missing:
        raise SystemExit(f"METRICS is missing {len(missing)} messages")


def main() -> int:
    """Record the session and draw it."""
    with (
        tempfile.TemporaryDirectory(prefix="natsops-record-") as home,
        Cluster(Options(auth="jwt"), size=4) as cluster,
        App(cluster) as app,
    ):
        app.prepare()
        app.settle(3)
        recording = Recording(Workplace(cluster, Path(home)))
        session(recording, cluster, app)
    IMAGES.mkdir(exist_ok=True)
    cast = recording.cast()
    (IMAGES / "session.cast").write_text(cast, encoding="utf-8")
    drawn = picture.draw(cast, picture.TITLE)
    (IMAGES / "session.svg").write_text(drawn, encoding="utf-8")
    print(f"{IMAGES / 'session.svg'}: {len(drawn) // 1024} KiB")
    return 0


if __name__ == "__main__":
    sys.exit(main())
