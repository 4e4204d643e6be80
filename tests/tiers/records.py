# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What `tiers.measure` has recorded. ``python -m tiers.records`` prints each tier's branch coverage of plugins/."""

from __future__ import annotations

import json
import sys
from typing import NamedTuple

import coverage
from coverage.python import PythonFileReporter

from tiers.measure import RECORDS
from tiers.rules import TIERS, Rules
from tools import checkout

#: Percent of the branches, for all tiers together.
LEAST = 90
MISSING = checkout.CACHE / "missing-branches.txt"


class Record(NamedTuple):
    """One test. Times are seconds under coverage. `branches` has a bit for each branch that it took."""

    test: str
    passed: bool
    cpu: float
    wall: float
    programs: list[str]
    slow: bool
    branches: int


class Branches:
    """All branches of plugins/ as coverage.py counts them, also those of files that no test imports."""

    def __init__(self):
        self.files, self.numbers = {}, {}
        settings = coverage.Coverage(config_file=False, data_file=None)
        for path in sorted(checkout.ROOT.glob("plugins/**/*.py")):
            name, file = path.relative_to(checkout.ROOT).as_posix(), PythonFileReporter(str(path), settings)
            self.files[name] = file
            exits, excluded = file.exit_counts(), file.excluded_lines()
            for start, end in sorted(file.arcs()):
                if exits.get(start, 0) > 1 and end not in excluded:
                    self.numbers[name, start, end] = len(self.numbers)

    def taken(self, arcs):
        """The bits of the branches among the recorded arcs of a test."""
        bits = 0
        for name in arcs.keys() & self.files.keys():
            for arc in self.files[name].translate_arcs(map(tuple, arcs[name])):
                if (number := self.numbers.get((name, *arc))) is not None:
                    bits |= 1 << number
        return bits


def load(branches):
    """The newest record of each test."""
    records = {}
    for path in sorted(RECORDS.glob("*.jsonl")):
        with path.open(encoding="utf-8") as file:
            for fields in map(json.loads, file):
                taken = branches.taken(fields.pop("arcs"))
                records[fields["test"]] = Record(**fields, branches=taken)
    if not records:
        sys.exit("Nothing is measured yet. Run `make coverage` first.")
    return list(records.values())


def report(records, branches):
    """Print each tier together with those before it. Returns the bits of all branches that were taken."""
    rules, taken, count, total = Rules(), 0, 0, len(branches.numbers)
    for tier in TIERS:
        for record in records:
            if rules.tier(record.test, slow=record.slow) == tier:
                taken, count = taken | record.branches, count + 1
        covered = taken.bit_count()
        print(f"{tier:<6}{count:>6} measured tests, {covered} of {total} branches, {covered / total:.1%}")
    return taken


def main():
    branches = Branches()
    taken = report(load(branches), branches)
    missing = [
        f"{name}:{start} -> {end}\n" for (name, start, end), bit in branches.numbers.items() if ~taken >> bit & 1
    ]
    MISSING.write_text("".join(missing), encoding="utf-8")
    print(f"The tests must take {LEAST} % of the branches. {MISSING} lists the missing ones.")
    return 100 * taken.bit_count() < LEAST * len(branches.numbers)


if __name__ == "__main__":
    sys.exit(main())
