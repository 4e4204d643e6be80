# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The pytest option `--tier`."""

from __future__ import annotations

import pytest

from servers import binaries
from tiers.rules import TIERS, Rules, names
from tools.suite import CI_SERVERS

RULES = Rules()


def pytest_addoption(parser):
    parser.addoption(
        "--tier",
        choices=[*TIERS, "all"],
        help="run the tests that this tier adds to the one before; default: all with a path, -k or -m, else quick",
    )


def pytest_configure(config):
    option = config.option
    option.tier = option.tier or ("all" if option.file_or_dir or option.keyword or option.markexpr else "quick")


def pytest_report_header(config):
    return f"tier: {config.option.tier}, nats-server: {binaries.DEFAULT_SERVER}"


def pytest_ignore_collect(collection_path, config):
    """Each worker imports what it collects. That takes long, and some files need libraries that `make test` lacks."""
    tier = config.option.tier
    if tier not in ("quick", "ci") or not collection_path.match("test_*.py"):
        return None
    file = names(collection_path.relative_to(config.rootpath).as_posix())[-1]
    wanted = RULES.tier(file) == tier or any(names(rule)[-1] == file for rule in RULES.of(tier))
    return None if wanted else True


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config, items):
    tier = config.option.tier
    if tier == "all":
        return (yield)
    known = {name for item in items for name in names(item.nodeid)}
    if not config.option.file_or_dir and (stale := [rule for rule in RULES.of(tier) if rule not in known]):
        message = f"These rules name no test. Rename or remove them: {', '.join(stale)}"
        config.hook.pytest_collectreport(report=pytest.CollectReport("tests/tiers", "failed", message, []))
    others = {item for item in items if RULES.tier(item.nodeid, slow=bool(item.get_closest_marker("slow"))) != tier}
    config.hook.pytest_deselected(items=list(others))
    items[:] = [item for item in items if item not in others]
    result = yield
    # Files start in the order of the rules, so that no long one runs alone at the end.
    order = {file: number for number, file in enumerate(dict.fromkeys(names(rule)[-1] for rule in RULES.of(tier)))}
    items.sort(key=lambda item: order.get(names(item.nodeid)[-1], len(order)))
    return result


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item):
    result = yield
    tier, others = item.config.option.tier, other_programs(binaries.requested)
    if tier == "ci":
        # With a cold cache, each further server costs the tier a minute.
        others = [one for one in others if one.startswith("nats-server ") and one.split()[1] not in CI_SERVERS]
    if tier in ("quick", "ci") and others:
        binaries.requested.clear()
        pytest.fail(f"This test needs {others}, which the {tier} tier does not build. Move it to the next tier.")
    return result


def other_programs(requested):
    return sorted(set(requested) - {f"nats-server {binaries.DEFAULT_SERVER}"})
