# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Everything that has to pass, all of it whatever fails, with a summary at the end."""

from __future__ import annotations

import sys
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from tools import checkout, cores, steps, tests


def main() -> int:
    """Run the whole suite."""
    checkout.link_collection()
    started = time.monotonic()
    own, patient = steps.Step, partial(steps.Step, patient=True)
    with ThreadPoolExecutor(1) as aside:
        # These wait for nothing but a processor. They get it while the integration tests wait for servers.
        static = aside.submit(
            steps.run_side_by_side,
            [patient("sanity", [sys.executable, "-m", "tools.sanity", "--fast"])],
            [patient("lint", [sys.executable, "-m", "tools.lint"])],
            [
                patient("build", [sys.executable, "-m", "tools.build"]),
                patient("Galaxy's importer", [sys.executable, "-m", "tools.galaxy"]),
                patient("execution environment", [sys.executable, "-m", "tools.ee"]),
            ],
            [patient("documentation site", [sys.executable, "-m", "tools.site.build"])],
        )
        outcomes = steps.run_side_by_side(
            [own("servers", tests.servers("integration")), own("unit tests", tests.command("unit"))],
            [own("oldest and newest core", [sys.executable, "-m", "tools.cores", *cores.OLDEST_AND_NEWEST])],
            [own("molecule", [sys.executable, "-m", "tools.molecule", "--fast"])],
        )
        outcomes.append(steps.run(own("integration tests", [sys.executable, "-m", "tools.tests", "integration"])))
        outcomes += static.result()
    return steps.report("test", outcomes, time.monotonic() - started)


if __name__ == "__main__":
    sys.exit(main())
