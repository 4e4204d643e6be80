# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The execution environment, as far as it goes without containers: its build context, its requirements, a play."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from tools import build, checkout, cores

DEFINITION = checkout.ROOT / "execution-environment.yml"
IN_IMAGE = "/usr/share/ansible"
#: Bytes of the bytecode of the empty packages that each run makes for itself.
EMPTY = 300
#: What jobs import.
LIBRARIES = ("nats", "nkeys", "google_crc32c", "obstore", "obstore.auth.boto3", "pyrage", "prometheus_client")
#: The image has them if they have wheels. Their modules by package.
ACCELERATORS = {"cramjam": "cramjam", "google-re2": "re2", "numba": "numba"}


def check_context(scratch: Path) -> list[str]:
    """Have ansible-builder make the build context; return the steps of its container file."""
    context = scratch / "context"
    build.run(
        *(checkout.BIN / "ansible-builder", "create", "--file", DEFINITION, "--context", context),
        home=scratch,
        collections=scratch,
    )
    steps = (context / "Dockerfile").read_text(encoding="utf-8").splitlines()
    wanted = (checkout.ROOT / "meta" / "ee-requirements.txt").read_text(encoding="utf-8")
    if (context / "_build" / "requirements.txt").read_text(encoding="utf-8") != wanted:
        raise build.BuildError("the build context has other requirements than meta/ee-requirements.txt")
    if not any("nats-server" in step for step in steps):
        raise build.BuildError("the execution environment has no nats-server for the drill")
    return steps


def check_without_wheels(scratch: Path, steps: list[str]) -> None:
    """The image's step for the accelerators must try each of them, and succeed although pip finds none."""
    (step,) = (one.removeprefix("RUN ") for one in steps if "--only-binary" in one)
    variables = {"PYCMD": sys.executable, "PIP_NO_INDEX": "1", "PIP_TARGET": str(scratch / "libraries")}
    done = subprocess.run(["/bin/sh", "-c", step], env=variables, capture_output=True, text=True, check=True)
    if not all(f"No matching distribution found for {name}" in done.stderr for name in ACCELERATORS):
        raise build.BuildError(f"the execution environment does not try to install each accelerator:\n{done.stderr}")


def check_precompiled(programs: Path, scratch: Path, steps: list[str]) -> None:
    """After the image's step, a job without a cache finds the kernels, and compiles no module."""
    (step,) = (one.removeprefix("RUN ") for one in steps if "precompile" in one)
    if f"COPY --from=galaxy {IN_IMAGE} {IN_IMAGE}" not in steps[: steps.index(f"RUN {step}")]:
        raise build.BuildError(f"the collection is not yet in {IN_IMAGE} when it is compiled")
    collections, shipped, cache = scratch / "collections", programs.parent / "share" / "natsops", scratch / "cache"
    python, variables = str(programs / "python"), {"PYTHONPATH": str(collections), "NATSOPS_CACHE_PATH": str(cache)}
    package = f"ansible_collections.{checkout.COLLECTION}.plugins.module_utils"
    load = f"from {package}._snapshot.codec.compiling import load; assert load(may_compile=False)"
    ask = ["localhost", "-m", f"{checkout.COLLECTION}.jetstream_backup_info", "-a", f"path={scratch / 'empty'}"]
    try:
        step = step.replace(f"{IN_IMAGE}/collections", str(collections))
        subprocess.run(["/bin/sh", "-c", step], env={"PYCMD": python}, check=True)
        subprocess.run([python, "-c", load], env=variables, check=True)
        environment = checkout.environment(home=scratch, ANSIBLE_COLLECTIONS_PATH=str(collections))
        subprocess.run(
            [programs / "ansible", *ask],
            env={**environment, "NATSOPS_CACHE_PATH": str(cache)},
            capture_output=True,
            check=True,
        )
        unreadable = [path for path in shipped.rglob("*") if not path.stat().st_mode & 0o004]
    finally:
        shutil.rmtree(shipped, ignore_errors=True)
    if wrong := [*unreadable, *(path for path in cache.rglob("*") if path.is_file() and path.stat().st_size > EMPTY)]:
        raise build.BuildError(f"a job would have to compile {', '.join(path.name for path in wrong[:5])}")


def check_smoke(scratch: Path, steps: list[str]) -> None:
    """Install the collection as the image does, beside the newest ansible-core and the image's requirements. Use it."""
    programs = cores.environment(cores.OLDEST_AND_NEWEST[1], checkout.ROOT / "tests" / "requirements" / "ee.txt").parent
    collections, empty = scratch / "collections", scratch / "empty"
    empty.mkdir()
    install = ["collection", "install", "-r", "requirements.yml", "-p", str(collections), "--offline"]
    subprocess.run(
        [programs / "ansible-galaxy", *install],
        env=checkout.environment(home=scratch, ANSIBLE_COLLECTIONS_PATH=str(collections)),
        cwd=scratch / "context" / "_build",
        stdout=subprocess.DEVNULL,
        check=True,
    )
    subprocess.run([programs / "python", "-c", f"import {', '.join((*LIBRARIES, *ACCELERATORS.values()))}"], check=True)
    play = scratch / "play.yml"
    play.write_text(build.PLAY, encoding="utf-8")
    extra = json.dumps({"empty": str(empty), "ansible_python_interpreter": str(programs / "python")})
    build.run(programs / "ansible-playbook", "-e", extra, play, home=scratch, collections=collections)
    # What connects needs its libraries: the error is that nobody answers, not that one is missing.
    ask = ["-m", f"{checkout.COLLECTION}.jetstream_cluster_info", "-a", "servers=nats://127.0.0.1:1"]
    done = subprocess.run(
        [str(programs / "ansible"), "localhost", "-e", extra, *ask],
        env=checkout.environment(home=scratch, ANSIBLE_COLLECTIONS_PATH=str(collections)),
        cwd=scratch,
        capture_output=True,
        text=True,
        check=False,
    )
    if '"error": "connection_failed"' not in done.stdout:
        raise build.BuildError(f"a module does not run in the execution environment:\n{done.stdout}{done.stderr}")
    check_precompiled(programs, scratch, steps)


def main() -> int:
    """Check all of it."""
    with tempfile.TemporaryDirectory() as directory:
        try:
            steps = check_context(Path(directory))
            check_without_wheels(Path(directory), steps)
            check_smoke(Path(directory), steps)
        except (build.BuildError, cores.CoreError, subprocess.CalledProcessError) as error:
            print(error, file=sys.stderr)
            return 1
    print(f"the execution environment can be made ({len(steps)} steps), and a play runs with its requirements")
    return 0


if __name__ == "__main__":
    sys.exit(main())
