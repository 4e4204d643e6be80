# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lock the environments: every package with its version and hashes, for every platform and supported Python.

``python -m tools.requirements`` keeps the versions that still fit. ``--upgrade`` takes the newest ones.
"""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

from tools import checkout, cores

LOCKS = checkout.ROOT / "tests" / "requirements"
RUNTIME = checkout.ROOT / "meta" / "requirements.txt"
TOOLS = LOCKS / "tools.in"
PYTHON = (checkout.ROOT / ".python-version").read_text(encoding="utf-8").strip()
# The oldest ansible-core gets it: the collection overrides private methods of this library, and they change.
OLDEST_NATS = "nats-py==2.8.0"
UV = "uv==0.14.1"


def sources() -> dict[Path, tuple[str, str]]:
    """Return, for each lock, what it is made from and the oldest Python that it is for."""
    newest = cores.CORES[cores.OLDEST_AND_NEWEST[1]]
    ansible = f"ansible-core=={newest.version}\n"
    locks = {TOOLS.with_suffix(".txt"): (f"{ansible}-r {TOOLS}\n", PYTHON)}
    locks[LOCKS / "test.txt"] = (f"{ansible}-r {LOCKS / 'test.in'}\n", PYTHON)
    locks[LOCKS / "demo.txt"] = (f"{ansible}-r {RUNTIME}\nobstore\npyrage\n", PYTHON)
    # The package ansible is here for its collection kubernetes.core.
    locks[LOCKS / "kubernetes.txt"] = (f"{ansible}ansible\nkubernetes\nobstore\n-r {RUNTIME}\n", PYTHON)
    image = f"{ansible}-r {RUNTIME.with_name('ee-requirements.txt')}\ncramjam\ngoogle-re2\nnumba\n"
    locks[LOCKS / "ee.txt"] = (image, newest.oldest_python)
    locks[LOCKS / "mitogen.txt"] = (f"{ansible}-r {RUNTIME}\nmitogen\n", newest.oldest_python)
    for line, core in cores.CORES.items():
        library = f"{OLDEST_NATS}\n" if line == cores.OLDEST_AND_NEWEST[0] else ""
        locks[cores.requirements(line)] = (f"ansible-core=={core.version}\n-r {RUNTIME}\n{library}", core.oldest_python)
    return locks


def uv() -> Path:
    """Return the program that locks, installed beside the environment of the tools: it is needed here only."""
    place = checkout.CACHE / "uv"
    subprocess.run([sys.executable, "-m", "venv", place], check=True)
    subprocess.run([place / "bin" / "python", "-m", "pip", "install", "--quiet", UV], check=True)
    return place / "bin" / "uv"


def compiled(program: Path, wanted: str, python: str, *words: str) -> str:
    """Return the lock of these requirements."""
    command = [str(program), "pip", "compile", "-", "--universal", "--generate-hashes", "--python-version", python]
    command += ["--no-header", "--no-annotate", "--no-python-downloads", *words]
    done = subprocess.run(command, input=wanted, text=True, check=True, cwd=checkout.ROOT, stdout=subprocess.PIPE)
    return done.stdout


def main(words: list[str]) -> int:
    """Write all locks."""
    program = uv()
    for lock, (wanted, python) in sources().items():
        compiled(program, wanted, python, "--output-file", str(lock), *words)
        print(f"{lock.relative_to(checkout.ROOT)}: {lock.read_text(encoding='utf-8').count('==')} packages")
    releases = (compiled(program, f"nats-py~={line}.0", PYTHON, "--no-deps") for line in cores.NATS_PY)
    cores.NATS_PY_LOCK.write_text("".join(releases), encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
