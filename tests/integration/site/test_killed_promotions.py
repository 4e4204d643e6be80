# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs that are killed at each step while applications publish: the next run goes on, and nothing is lost."""

from __future__ import annotations

import time
from pathlib import Path
from typing import Any

import pytest

from chaos.driver import kill_at
from integration.site import promotion_kit as kit
from integration.traffic import Publisher
from servers import oracle, wait_for
from servers.sites import Sites

pytestmark = pytest.mark.slow
NUMBER = 8
#: Before 2.12, only a restore promotes a mirror.
OLDEST = "2.10.29"


def configs(site: Any, names: list[str]) -> list[dict[str, Any]]:
    """The configurations of those streams that exist."""
    answers = [oracle.request(site, f"STREAM.INFO.{name}") for name in names]
    return [answer["config"] for answer in answers if "config" in answer]


def is_fenced(a: Any, _b: Any, names: list[str]) -> bool:
    """The first fence is there."""
    return any("$NATSOPS.FENCED" in str(config.get("subjects")) for config in configs(a, names))


def is_promoted(_a: Any, b: Any, names: list[str]) -> bool:
    """The first mirror takes messages."""
    return any("mirror" not in config for config in configs(b, names))


def is_held(a: Any, _b: Any, _names: list[str]) -> bool:
    """The first old stream is about to be deleted: its subjects are reserved."""
    return any("natsops.reserved" in one.get("metadata", ()) for one in configs(a, oracle.stream_names(a)))


def is_deleted(a: Any, _b: Any, names: list[str]) -> bool:
    """The first old stream was deleted, or is a mirror already."""
    found = configs(a, names)
    return len(found) < len(names) or any("mirror" in config for config in found)


def is_missing(_a: Any, b: Any, names: list[str]) -> bool:
    """The first mirror was deleted, to be restored as a stream of its own."""
    return len(configs(b, names)) < len(names)


def kill_when(condition: Any, process: Any, *state: Any) -> bool:
    """Kill the module as soon as the condition is true; false if it ended before."""
    end = time.monotonic() + 60
    while process.process.poll() is None and time.monotonic() < end:
        if condition(*state):
            process.kill()
            return True
    result = process.wait(1)
    assert not result.get("failed"), result["msg"]
    return False


@pytest.mark.parametrize(
    ("module", "condition"),
    [
        ("failover", is_fenced),
        ("failover", is_promoted),
        ("switch", is_fenced),
        ("switch", is_promoted),
        ("switch", is_deleted),
        ("rejoin", is_held),
        ("rejoin", is_deleted),
    ],
)
def test_the_next_run_goes_on(sites: Sites, tmp_path: Path, module: str, condition: Any) -> None:
    a, b = sites.origin, sites.standby
    names = [f"{module}{condition.__name__[3:]}{number}".upper() for number in range(NUMBER)]
    for name in names:
        kit.make(sites, name)
    with Publisher(a, lambda number: f"{names[number % NUMBER].lower()}.x", headers=kit.ids, pause=0.001) as publisher:
        publisher.wait(100)
        if module == "rejoin":
            kit.run("failover", b, a, tmp_path, streams=names)
        if condition is is_held:
            kill_at("site_rejoin", kit.arguments(b, a, tmp_path, streams=names), "delete_if_there:STREAM.DELETE#1")
            killed = is_held(a, b, names)
        else:
            killed = kill_when(condition, kit.begin(module, b, a, tmp_path, streams=names), a, b, names)
        done = kit.run(module, b, a, tmp_path, streams=names)
        publisher.wait(50)
    assert killed, "the module was faster than this test"
    assert not kit.run(module, b, a, tmp_path, streams=names)["changed"], done
    assert kit.wrong(publisher, kit.counted(b, names)) == {"missing": [], "twice": []}
    reserved = {one.get("metadata", {}).get("natsops.reserved") for one in configs(a, oracle.stream_names(a))}
    assert reserved & set(names) == (set(names) if module == "failover" else set())
    for name in names:
        assert kit.state(b, name)[2:] == (False, [f"{name.lower()}.>"])
        assert list(oracle.consumers(b, name)) == ["worker"]
        if module == "failover":
            assert kit.state(a, name)[3] == [f"$NATSOPS.FENCED.{name}"]
        else:
            kit.wait_equal(a, b, name)
            assert oracle.consumers(a, name) == {}


async def fill(site: Any, subject: str) -> None:
    """Publish so much that a restore takes a moment."""
    client = await oracle.connect(site)
    for _number in range(150):
        await oracle.store(client, subject, bytes(900_000))
    await client.close()


@pytest.mark.parametrize("module", ["failover", "switch"])
def test_a_half_restored_mirror_comes_back(tmp_path: Path, module: str) -> None:
    with Sites(OLDEST) as old:
        a, b = old.origin, old.standby
        kit.make(old, "LARGE")
        oracle.run(fill(a, "large.blob"))
        wait_for(lambda: kit.state(b, "LARGE")[1] == 150, 30, "the mirror")
        with Publisher(a, "large.x", headers=kit.ids) as publisher:
            publisher.wait(20)
            assert kill_when(is_missing, kit.begin(module, b, a, tmp_path), a, b, ["LARGE"])
            assert "error" in oracle.request(b, "STREAM.INFO.LARGE")
            assert kit.run(module, b, a, tmp_path, check=True)["changed"]
            kit.run(module, b, a, tmp_path)
            publisher.wait(20)
        assert not kit.run(module, b, a, tmp_path)["changed"]
        assert kit.state(b, "LARGE")[2:] == (False, ["large.>"])
        assert kit.wrong(publisher, kit.counted(b, ["LARGE"])) == {"missing": [], "twice": []}
        assert list(oracle.consumers(b, "LARGE")) == ["worker"]
