# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write selected.yml from the measurements: ``python -m tiers.choose``.

A tier starts with its required tests. Then it takes the test with the most new branches per CPU second, again and
again, until its budget is spent.
"""

from __future__ import annotations

import heapq
from collections import defaultdict

import yaml

from tiers import records, rules
from tools.suite import CI_SERVERS
from tools.tests import WORKERS

#: CPU seconds as measured, with the overhead of coverage.py.
BUDGETS = {"quick": 600, "ci": 850}
#: What a tier has beside the server under test.
PROGRAMS = {"quick": (), "ci": (*(f"nats-server {one}" for one in CI_SERVERS), "nats ", "minio", "awx.awx", "mount")}
#: A unit test function up to this cost is in the tier even if it adds no branch: many check files or properties.
UNIT_LIMITS = {"quick": 1.0, "ci": 10.0}
CORES = 2


def cost(record):
    """A test that mostly waits still occupies a worker."""
    return max(record.cpu, record.wall * CORES / WORKERS / 2, 0.001)


def fits(record, tier):
    return record.passed and not record.slow and all(one.startswith(PROGRAMS[tier]) for one in record.programs)


def choose(measured, required, budgets):
    """The tier of each measured test."""
    chosen, functions = {}, defaultdict(list)
    for one in measured:
        functions[rules.names(one.test)[1]].append(one)
    for cases in functions.values():
        # Measuring costs each case about 0.02 seconds.
        total = sum(cost(one) - 0.02 for one in cases)
        for one in cases:
            if tier := rules.match(required, one.test, slow=one.slow):
                chosen[one.test] = tier
            for tier, limit in UNIT_LIMITS.items():
                if one.test.startswith("tests/unit/") and total <= limit and fits(one, tier):
                    chosen.setdefault(one.test, tier)
    covered = 0
    for tier, budget in budgets.items():
        for one in measured:
            if chosen.get(one.test) == tier:
                covered, budget = covered | one.branches, budget - cost(one)
        print(f"{tier}: {budget:.0f} of {budgets[tier]} seconds are left after the required tests")
        # A test's gain only falls, so only the head of the queue needs a new rating.
        queue = sorted((float("-inf"), one) for one in measured if one.test not in chosen and fits(one, tier))
        while queue:
            rated, one = heapq.heappop(queue)
            rating = -(one.branches & ~covered).bit_count() / cost(one)
            if not rating or cost(one) > budget:
                continue
            if rating > rated:
                heapq.heappush(queue, (rating, one))
            else:
                chosen[one.test], covered, budget = tier, covered | one.branches, budget - cost(one)
    return {one.test: chosen.get(one.test, "full") for one in measured}


def as_rules(chosen):
    """A rule for each function whose cases agree, else for each case. Tests in their default tier need none."""
    tiers = defaultdict(set)
    for test, tier in chosen.items():
        tiers[rules.names(test)[1]].add(tier)
    found = {}
    for test, tier in chosen.items():
        case, function, _file = rules.names(test)
        if tier != rules.default_tier(test):
            found[function if tiers[function] == {tier} else case] = tier
    return found


def main():
    branches, required = records.Branches(), rules.read(rules.REQUIRED)
    measured = records.load(branches)
    chosen = choose(measured, required, BUDGETS)
    found = as_rules(
        {one.test: chosen[one.test] for one in measured if not rules.match(required, one.test, slow=one.slow)}
    )
    listed = {tier: sorted(rule for rule in found if found[rule] == tier) for tier in rules.TIERS}
    heading = "---\n# Written by `make tiers`. Put your own rules into required.yml.\n# yamllint disable\n"
    rules.SELECTED.write_text(heading + yaml.safe_dump(listed, sort_keys=False, width=10_000), encoding="utf-8")
    records.report(measured, branches)


if __name__ == "__main__":
    main()
