# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The tier of each test. A rule names a file, a function or one case, below `tests`; the most specific one counts."""

from __future__ import annotations

from pathlib import Path

import yaml

TIERS = ("quick", "ci", "full")
REQUIRED = Path(__file__).with_name("required.yml")
SELECTED = Path(__file__).with_name("selected.yml")


def read(path):
    """The tiers by rule, in the order of the file."""
    listed = yaml.safe_load(path.read_text(encoding="utf-8"))
    return {rule: tier for tier in TIERS for rule in listed.get(tier) or ()}


def names(test):
    """The names that a rule can give a test: its own, its function's and its file's."""
    test = test.removeprefix("tests/")
    return test, test.partition("[")[0], test.partition("::")[0]


def default_tier(test):
    return "quick" if names(test)[0].startswith("unit/") else "full"


def match(rules, test, *, slow=False):
    """The tier that the rules give a test, if any. A slow test leaves the full tier only by its own name."""
    if slow:
        return rules.get(names(test)[0], "full")
    return next((rules[name] for name in names(test) if name in rules), None)


class Rules:
    """What the maintainers require, before what the measurements have selected."""

    def __init__(self, required=REQUIRED, selected=SELECTED):
        self.required, self.selected = read(required), read(selected)

    def tier(self, test, *, slow=False):
        """The first tier that runs a test. The later ones include it."""
        return match(self.required, test, slow=slow) or match(self.selected, test) or default_tier(test)

    def of(self, tier):
        """The rules of a tier."""
        return [rule for rules in (self.required, self.selected) for rule in rules if rules[rule] == tier]
