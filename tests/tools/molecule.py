# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run molecule scenarios, a role each, against servers on this machine: all, or those named."""

from __future__ import annotations

import os
import shutil
import sys
from concurrent.futures import ThreadPoolExecutor

from servers import nats_server
from tools import checkout, steps

SCENARIOS = checkout.ROOT / "extensions" / "molecule"
PARALLEL = 2


def scenarios() -> list[str]:
    """Return the names of all scenarios."""
    return sorted(path.parent.name for path in SCENARIOS.glob("*/molecule.yml"))


def run(name: str) -> steps.Outcome:
    """Run one scenario in a home of its own, so that several can run at once; show its output if it fails."""
    if os.geteuid() and "--host" in (SCENARIOS / name / "molecule.yml").read_text(encoding="utf-8"):
        return steps.Outcome(name, int(bool(os.environ.get("CI"))), 0, "NOT TESTED: its hosts need root")
    home = checkout.CACHE / "molecule" / name
    shutil.rmtree(home, ignore_errors=True)
    env = checkout.environment(home=home)
    env.update(
        # What its playbooks share, see servers/kept.
        NATSOPS_KEPT=str(home / "kept"),
        # The scenario's variables and Ansible's own files, apart from those of other scenarios.
        MOLECULE_EPHEMERAL_DIRECTORY=str(home / "run"),
        ANSIBLE_HOME=str(home / "ansible"),
        ANSIBLE_NOCOLOR="1",
    )
    # The scenarios have to find these themselves, as with a plain `molecule test`.
    del env["PYTHONPATH"], env["ANSIBLE_COLLECTIONS_PATH"]
    return steps.run(steps.Step(name, [checkout.BIN / "molecule", "test", "-s", name], environment=env), quiet=True)


def main() -> int:
    """Run them, two at a time."""
    words = sys.argv[1:]
    chosen = words or scenarios()
    unknown = sorted(set(chosen) - set(scenarios()))
    if unknown:
        print(f"there is no scenario {', '.join(unknown)}; there are {', '.join(scenarios())}")
        return 2
    nats_server()
    with ThreadPoolExecutor(PARALLEL) as pool:
        outcomes = list(pool.map(run, chosen))
    return steps.report("molecule", outcomes)


if __name__ == "__main__":
    sys.exit(main())
