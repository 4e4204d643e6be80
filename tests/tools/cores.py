# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A short real round on every supported ansible-core, each with a Python that fits: ``python -m tools.cores [2.16 …]``.

tests/cores/round.yml is the round; each version plays it against a cluster of its own. Whatever Ansible warns of, and
every deprecation that it prints, fails the run: a user would see it with every task.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from integration.cluster import kit
from servers import PASSWORD, BinaryError, Cluster, Options
from servers.ansible import playbook_environment
from tools import checkout, pythons, steps

ROUND = checkout.ROOT / "tests" / "cores" / "round.yml"
ENVIRONMENTS = checkout.CACHE / "cores"
TIMEOUT = 900.0
TEMPLATE = "{{ lookup('ansible.builtin.env', 'HOME') }}"
# A warning or deprecation, with the lines that belong to it: they end at the next task or at an empty line.
COMPLAINT = re.compile(r"^\[(?:WARNING|DEPRECATION WARNING|ERROR)\].*(?:\n(?!TASK|PLAY|\n).*)*", re.MULTILINE)
MEANT = re.compile(r"\[WARNING\]: If n\d is restarted, it rejoins")


@dataclass(frozen=True)
class Core:
    """A version of ansible-core, and the Pythons that a controller with it may have, the preferred one first."""

    version: str
    pythons: tuple[str, ...]

    @property
    def oldest_python(self) -> str:
        return min(self.pythons, key=lambda version: int(version.partition(".")[2]))


CORES = {
    "2.16": Core("2.16.20", ("3.10", "3.11", "3.12")),
    "2.17": Core("2.17.14", ("3.10", "3.11", "3.12")),
    "2.18": Core("2.18.20", ("3.11", "3.12", "3.13")),
    "2.19": Core("2.19.15", ("3.11", "3.12", "3.13")),
    "2.20": Core("2.20.10", ("3.12", "3.13", "3.14")),
    "2.21": Core("2.21.7", ("3.13", "3.12", "3.14")),
    "2.22": Core("2.22.1", ("3.15", "3.14", "3.13")),
}
OLDEST_AND_NEWEST = (next(iter(CORES)), list(CORES)[-1])
#: The release series of nats-py that are tested. The lock has the last release of each.
NATS_PY = tuple(f"2.{minor}" for minor in range(8, 18))
NATS_PY_LOCK = checkout.ROOT / "tests" / "requirements" / "nats-py.txt"


class CoreError(Exception):
    """The round cannot be played, or did not go as it has to."""


def interpreter(line: str) -> Path:
    """The Python for a version. Raises CoreError that names those that would do."""
    wanted = CORES[line].pythons
    try:
        return pythons.obtain(*wanted)
    except BinaryError as error:
        raise CoreError(
            f"ansible-core {line} runs on Python {', '.join(wanted)}, and none of them is on PATH or in pyenv. {error}"
        ) from error


def requirements(line: str) -> Path:
    """The locked requirements of a version's environment: that ansible-core, and meta/requirements.txt."""
    return checkout.ROOT / "tests" / "requirements" / f"core-{line}.txt"


def environment(line: str, lock: Path | None = None) -> Path:
    """The Python of a version's virtual environment, made where it is not there or not as it should be.

    `lock`: other requirements for the Python of that version, in an environment of their own.
    """
    place = ENVIRONMENTS / (lock.stem if lock else line)
    maker = checkout.ROOT / "tests" / "tools" / "environment.py"
    command = [interpreter(line), maker, place, lock or requirements(line)]
    if subprocess.run(command, stdin=subprocess.DEVNULL, cwd=checkout.ROOT, check=False).returncode:
        raise CoreError(f"the environment of ansible-core {line} could not be made in {place}")
    return place / "bin" / "python"


def nats_py(line: str) -> Path:
    """A directory for Python's path that has only this release series of nats-py."""
    (entry,) = re.findall(
        rf"^nats-py=={re.escape(line)}\..*\n(?: .*\n)*", NATS_PY_LOCK.read_text("utf-8"), re.MULTILINE
    )
    place = ENVIRONMENTS / entry.split()[0].replace("==", "-")
    if not place.is_dir():
        ENVIRONMENTS.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=ENVIRONMENTS) as scratch:
            lock, new = Path(scratch, "lock.txt"), Path(scratch, "new")
            lock.write_text(entry, encoding="utf-8")
            install = [sys.executable, "-m", "pip", "install", "--quiet", "--no-deps", "--target", new, "-r", lock]
            subprocess.run(install, stdin=subprocess.DEVNULL, check=True)
            with contextlib.suppress(OSError):  # another process was faster
                new.rename(place)
    return place


def variables(cluster: Cluster, work: Path) -> dict[str, Any]:
    """What an inventory would hold, and what the round needs to know."""
    connection = {user: {**cluster.connection(user), "servers": cluster.urls} for user in ("sys", "app", "other")}
    return {
        "ansible_python_interpreter": "{{ ansible_playbook_python }}",
        "app": connection["app"],
        "other": connection["other"],
        "sys_password": connection["sys"]["password"],
        "jetstream_system": connection["sys"],
        "jetstream_accounts": [{"name": name, **connection[name.lower()]} for name in ("APP", "OTHER")],
        "jetstream_repository": str(work / "backups"),
        "jetstream_reports": str(work / "reports"),
        "place": str(work / "plain"),
        "jetstream_hooks": [{"name": "mine", "at": at, "command": "true"} for at in ("before_backup", "after_backup")],
    }


def prepare(cluster: Cluster) -> None:
    """Streams with messages and a consumer. Whoever may create a stream chooses its name, and Ansible has templates."""
    app = kit.App(cluster)
    try:
        for name in ("ORDERS", "METRICS", "{{111+1}}"):
            # A short window of de-duplication: a restore warns of a longer one.
            app.stream(name, 3, duplicate_window=100_000_000, description=TEMPLATE, metadata={TEMPLATE: "{# a #}"})
            app.fill(name, 50)
        app.consumer("ORDERS", "billing")
    finally:
        app.close()


def play(python: Path, cluster: Cluster, work: Path) -> str:
    """Play the round; return its output. Raises CoreError with it where a task failed."""
    extra = work / "variables.json"
    extra.touch(mode=0o600)
    extra.write_text(json.dumps(variables(cluster, work)), encoding="utf-8")
    (work / "ansible.cfg").touch()
    inventory = work / "nats.jetstream.yml"
    inventory.touch(mode=0o600)
    servers = {"plugin": "natsops.jetstream.cluster", **cluster.connection("sys"), "password": "{{ sys_password }}"}
    inventory.write_text(json.dumps(servers), encoding="utf-8")
    inventories = ("-i", "localhost,", "-i", inventory)
    done = subprocess.run(
        [python, "-m", "ansible", "playbook", *inventories, "-c", "local", "-e", f"@{extra}", ROUND],
        cwd=work,
        env=playbook_environment(
            work,
            PATH=f"{python.parent}{os.pathsep}{os.environ.get('PATH', os.defpath)}",
            LC_ALL="C.UTF-8",
            ANSIBLE_CONFIG=str(work / "ansible.cfg"),
            ANSIBLE_DEPRECATION_WARNINGS="true",
            ANSIBLE_ASYNC_DIR=str(work / "async"),
            # The modules of the round share what they compiled.
            NATSOPS_KEPT=str(work / "kept"),
        ),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=TIMEOUT,
        check=False,
    )
    if done.returncode or PASSWORD in done.stdout:
        raise CoreError(f"the round ended with exit code {done.returncode}:\n{done.stdout}")
    return done.stdout


def complaints(output: str) -> list[str]:
    """Every warning, deprecation and error that was printed, but for what the plan of a removal has to say."""
    found = [match[0].strip() for match in COMPLAINT.finditer(output)]
    return [text for text in found if not MEANT.match(text)]


def run(line: str) -> str:
    """Play the round on one version; return its summary. Raises CoreError."""
    python = environment(line)
    # Where TLS is only offered, nats-py does not take it by itself.
    options = Options(tls="server", extra={"allow_non_tls": True})
    with tempfile.TemporaryDirectory(prefix="natsops-core-") as directory, Cluster(options, size=4) as cluster:
        prepare(cluster)
        output = play(python, cluster, Path(directory))
    found = complaints(output)
    if found:
        raise CoreError("Ansible complained:\n" + "\n".join(dict.fromkeys(found)))
    version = subprocess.run([python, "--version"], capture_output=True, text=True, check=True).stdout.split()[1]
    return f"ansible-core {CORES[line].version}, Python {version}, {output.count('TASK [')} tasks, no warning"


def main(words: list[str]) -> int:
    """Play it on the versions that are named, or on all; each of them, whatever the others did."""
    unknown = [word for word in words if word not in CORES]
    if unknown:
        print(f"There is no ansible-core {unknown[0]} here; there are: {', '.join(CORES)}.", file=sys.stderr)
        return 2
    checkout.link_collection()
    outcomes = []
    for line in words or CORES:
        print(f"==> ansible-core {line}", flush=True)
        started = time.monotonic()
        code, closing = 0, ""
        try:
            closing = run(line)
        except CoreError as error:
            code = 1
            print(error, flush=True)
        outcomes.append(steps.Outcome(f"ansible-core {line}", code, time.monotonic() - started, closing))
    return steps.report("ansible-core versions", outcomes)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
