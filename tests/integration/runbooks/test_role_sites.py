# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runbooks about a second site as an operator runs them. Publishers go on, and a plain client counts."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from integration.runbook import Ran, Runbooks
from integration.site import promotion_kit as kit
from integration.traffic import Publisher
from servers import Server, oracle
from servers.sites import Sites
from tools.tables import printed_rows

NAMES = ("ORDERS", "EVENTS")


@pytest.fixture(scope="module")
def sites(server_version: str) -> Iterator[Sites]:
    """Two sites. The first one has streams."""
    with Sites(server_version) as running:
        for name in NAMES:
            own = {"name": name, "subjects": [f"{name.lower()}.>"], "storage": "file", "num_replicas": 1}
            oracle.ask(running.origin, f"STREAM.CREATE.{name}", own)
        yield running


@pytest.fixture
def books(sites: Sites, tmp_path: Path) -> Runbooks:
    """The playbooks with the variables of an inventory: they stay the same whichever site has the streams."""
    return Runbooks(
        sites.standby,
        tmp_path,
        jetstream_site=sites.standby.connection(),
        jetstream_origin=sites.origin.connection(),
        jetstream_origin_domain="A",
        jetstream_safety_path=str(tmp_path / "old-streams"),
    )


def subject(number: int) -> str:
    """The subjects of the streams in turn."""
    return f"{NAMES[number % len(NAMES)].lower()}.x"


def done(ran: Ran, outcome: str = "done") -> dict[str, Any]:
    """The report of a run that succeeded."""
    assert (ran.code, ran.report["outcome"]) == (0, outcome), ran.output
    return ran.report


def test_the_mirrors_of_a_site(sites: Sites, books: Runbooks) -> None:
    planned = books.run("site_setup", "--check")
    steps = sorted((one["step"], one["object"]) for one in printed_rows(planned.output, "Plan"))
    assert steps == [("mirror", "APP > EVENTS"), ("mirror", "APP > ORDERS")], planned.output
    assert list(oracle.stream_names(sites.standby)) == []
    assert done(books.run("site_setup"))["changed"]
    report = done(books.run("site_status", site_status_max_lag=60), "nothing_to_do")
    assert re.fullmatch(r"\D+2 streams\D+no lag\.", report["sentence"])


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_there_and_back_loses_nothing(sites: Sites, books: Runbooks) -> None:
    a, b = sites.origin, sites.standby
    books.run("site_setup")
    with Publisher(a, subject, headers=kit.ids) as publisher:
        publisher.wait(20)
        report = done(books.run("site_switch", site_switch_confirm="A"))
        assert report["lost"] == []
        assert re.match(r"B .*active.* A .*standby", report["sentence"])
        publisher.wait(20)
        # The same variables find the mirrors on the other site.
        report = done(books.run("site_sync"))
        assert {bool(re.search(r"\b0 consumer.* to A$", one["effect"])) for one in report["plan"]} == {True}
        planned = books.run("site_failback")
        assert done(planned, "planned")["next"][0].endswith("-e site_failback_confirm=A")
        report = done(books.paste(planned.report["next"][0]))
        assert re.search(r"back to A\b.* B .*standby", report["sentence"])
        publisher.wait(20)
    assert kit.wrong(publisher, kit.counted(a, NAMES)) == {"missing": [], "twice": []}
    for name in NAMES:
        kit.wait_equal(a, b, name)
    assert done(books.run("site_failback", site_failback_confirm="A"), "nothing_to_do")["changed"] is False


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_a_site_is_lost_and_returns_with_messages_of_its_own(sites: Sites, books: Runbooks) -> None:
    a, b = sites.origin, sites.standby
    assert isinstance(a, Server)
    books.run("site_setup")
    # The streams have messages of earlier tests. With the same payloads or ids, those would stand in for the lost ones.
    with Publisher(
        a,
        subject,
        headers=lambda number: {"Nats-Msg-Id": f"loss-{number}"},
        payload=lambda number: b"before the loss %d" % number,
    ) as publisher:
        publisher.wait(50)
        assert done(books.run("site_sync"))["results"]
        sites.link.cut()
        publisher.wait(30)
    a.kill()
    failed = books.run("site_status", site_status_fail_on="critical")
    assert (failed.code, failed.report["outcome"]) == (2, "failed")
    assert "natsops.jetstream.site_failover" in failed.report["next"][0]
    refused = books.run("site_failover", site_failover_confirm="B")
    assert re.search(r"site_failover_confirm.*'B'.*'A'", refused.report["sentence"])
    assert kit.state(b, "ORDERS")[2] is True
    planned = done(books.run("site_failover"), "planned")
    assert re.search(r"servers of A .*stopped", planned["sentence"])
    report = done(books.paste(planned["next"][0]))
    missing = kit.wrong(publisher, kit.counted(b, NAMES))["missing"]
    assert missing
    assert {one["stream"] for one in report["lost"]} == set(NAMES)
    assert all(one["since"] for one in report["lost"])

    kit_publish(b, 10)
    oracle.ask(b, "STREAM.CREATE.AGAIN", {"name": "AGAIN", "subjects": ["again.>"], "storage": "file"})
    a.start()
    sites.link.resume()
    sites.wait_joined()
    split = done(books.run("site_status"))
    assert {one["step"] for one in split["results"]} == {"mirror_split"}
    planned_run = books.run("site_failback")
    planned = done(planned_run, "planned")
    listed = [one for one in planned["evidence"] if one.startswith("Only on A: APP > ")]
    assert len(listed) == len(missing)
    steps = printed_rows(planned_run.output, "Plan")
    assert any(one["step"] == "save" and one["object"].startswith("APP > ") for one in steps)
    report = done(books.run("site_failback", site_failback_confirm="A", site_failback_republish_to="again.{subject}"))
    assert sum(one["diverged_messages"] for one in report["details"]["rejoin"]) == len(missing)
    assert sum(kit.counted(b, ["AGAIN"]).values()) == len(missing)
    for name in NAMES:
        kit.wait_equal(a, b, name)
        assert kit.state(a, name)[2:] == (False, [f"{name.lower()}.>"])


def kit_publish(site: Any, count: int) -> None:
    """Publish what only the site has that took over."""

    async def work() -> None:
        client = await oracle.connect(site)
        for number in range(count):
            await oracle.store(client, subject(number), b"new %d" % number, None)
        await client.close()

    oracle.run(work())


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_a_failback_that_broke_off_goes_on(server_version: str, tmp_path: Path) -> None:
    """The first site has its stream back, and takes messages. The second one is only fenced."""
    with Sites(server_version) as two:
        a, b = two.origin, two.standby
        kit.make(two, "ORDERS")
        kit.publish(a, "orders.x", *range(5))
        kit.run("switch", b, a, tmp_path)
        kit.wait_equal(a, b, "ORDERS")
        kit.run("failover", a, b, tmp_path)
        kit.publish(a, "orders.x", 5, 6)
        sides = {"jetstream_site": b.connection(), "jetstream_origin": a.connection()}
        books = Runbooks(b, tmp_path, **sides, jetstream_safety_path=str(tmp_path / "old-streams"))
        done(books.run("site_failback", site_failback_confirm="A"))
        kit.wait_equal(a, b, "ORDERS")
        assert (kit.state(a, "ORDERS"), kit.state(b, "ORDERS")) == ((7, 7, False, ["orders.>"]), (7, 7, True, []))
        done(books.run("site_failback", site_failback_confirm="A"), "nothing_to_do")


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_a_failover_of_thirty_busy_streams(server_version: str, tmp_path: Path) -> None:
    names = [f"S{number:02}" for number in range(30)]
    with Sites(server_version) as sites:
        a, b = sites.origin, sites.standby
        for name in names:
            kit.make(sites, name)
        own = {"jetstream_site": b.connection(), "jetstream_origin": a.connection()}
        books = Runbooks(b, tmp_path, **own, jetstream_origin_domain="A")
        with Publisher(b, lambda number: f"{names[number % 30].lower()}.x", pause=0.002) as publisher:
            publisher.wait(300)
            done(books.run("site_sync"))
            publisher.wait(300)
            a.kill()
            copied = {name: kit.state(b, name)[1] for name in names}
            report = done(books.run("site_failover", site_failover_confirm="A"))
            publisher.wait(300)
        assert len([one for one in report["results"] if one["status"] == "done"]) == 30
        wrong = kit.wrong(publisher, kit.counted(b, names))
        kit.restart(a, sites)
        assert wrong["missing"] == kit.left_behind(sites, publisher, copied)
        assert len(wrong["twice"]) <= 1
