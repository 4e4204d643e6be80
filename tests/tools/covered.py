# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Say how much of plugins/ the tests took, from the data of ``make coverage``: ``python -m tools.covered``.

coverage itself judges lines and branches as one figure, in which the many lines hide the branches.
"""

from __future__ import annotations

import json
import sys

import coverage

from tools import checkout

#: Percent of the branches.
LEAST = 90


def main() -> bool:
    """Print the files with gaps, then lines and branches apart. Return whether too few branches were taken."""
    measured, place = coverage.Coverage(), checkout.CACHE / "coverage" / "report.json"
    measured.load()
    # Also the files that no test has imported.
    files = [str(path) for path in (checkout.ROOT / "plugins").rglob("*.py")]
    measured.report(files)
    measured.json_report(files, outfile=str(place))
    totals = json.loads(place.read_text(encoding="utf-8"))["totals"]
    for name, every in (("lines", totals["num_statements"]), ("branches", totals["num_branches"])):
        taken = totals[f"covered_{name}"]
        print(f"{name}: {taken} of {every}, {taken / every:.1%}")
    few: bool = 100 * totals["covered_branches"] < LEAST * totals["num_branches"]
    if few:
        print(f"The tests must take {LEAST} % of the branches. {place} lists the missing ones.")
    return few


if __name__ == "__main__":
    sys.exit(main())
