# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The chapter `make demo VERB=site`: a second site takes over on purpose, then after a loss. The lost site returns."""

from __future__ import annotations

import hashlib
import tempfile
from collections import Counter
from pathlib import Path
from typing import Any

from demo.runs import Playbooks
from demo.teller import Teller, expect, keeping_evidence
from integration.site import mirror_kit as kit
from integration.traffic import Publisher
from servers import Server, oracle
from servers.binaries import DEFAULT_SERVER
from servers.sites import Sites

SITE = "site"
NAMES = ("ORDERS", "EVENTS")
# Messages that only the lost site has: before its loss, and after its return.
BEFORE, AFTER = 25, 10


class App(Publisher):
    """An application that publishes to both streams in turn, until each message is acknowledged."""

    def __init__(self, site: Any, word: str) -> None:
        self.word = word
        super().__init__(site, lambda number: f"{NAMES[number % 2].lower()}.x", payload=self._text, pause=0.005)

    def _text(self, number: int) -> bytes:
        return f"{self.word} {number}".encode()

    def sums(self) -> list[str]:
        """The hash sums of its acknowledged messages."""
        return [hashlib.sha256(self._text(number)).hexdigest() for number in range(self.count)]


class Scene(Teller):
    """Two sites, and a plain client that counts."""

    def __init__(self, work: Path, sites: Sites) -> None:
        super().__init__(Playbooks(work, sites.standby))
        self.a, self.b, self.link = sites.origin, sites.standby, sites.link
        self.join = sites.wait_joined
        # An inventory. It stays the same, whichever site has the streams.
        self._own = {
            "jetstream_site": self.b.connection("app"),
            "jetstream_origin": self.a.connection("app"),
            "jetstream_origin_domain": "A",
            "jetstream_safety_path": str(work / "old-streams"),
        }

    def run(self, verb: str, outcomes: str = "done", **own: Any) -> dict[str, Any]:
        """Run a playbook."""
        return self.play(verb, outcomes, **self._own, **own)

    def missing(self, site: Any, *apps: App) -> int:
        """How many acknowledged messages a site lacks. None may be there twice."""
        found = Counter(message.sha256 for name in NAMES for message in oracle.dump(site, name))
        sums = [one for app in apps for one in app.sums()]
        expect(all(found[one] < 2 for one in sums), "messages are duplicated")
        return sum(not found[one] for one in sums)

    def publish(self, site: Any, word: str, count: int) -> App:
        """Have messages acknowledged on a site."""
        with App(site, word) as app:
            app.wait(count)
        return app


def site() -> None:
    """Set the scene, and tell the chapter."""
    with (
        tempfile.TemporaryDirectory(prefix="natsops-demo-") as work,
        Sites(DEFAULT_SERVER) as sites,
        keeping_evidence(lambda: [sites.origin, sites.standby], Path(work)),
    ):
        scene = Scene(Path(work), sites)
        for name in NAMES:
            kit.create(scene.a, name)
            kit.consumer(scene.a, name, "worker")
        scene.tell(
            "Sites A and B are linked by a leafnode connection. A has the streams ORDERS and EVENTS, with consumers"
        )
        planned = _switch(scene)
        _lose(scene, planned)


def _switch(scene: Scene) -> App:
    """There and back, while an application publishes."""
    with App(scene.a, "planned") as app:
        scene.run("site_setup")
        scene.run("site_switch", site_switch_confirm="A")
        scene.run("site_failback", site_failback_confirm="A")
    missing = scene.missing(scene.a, app)
    expect(not missing, f"the switchover lost {missing} messages")
    scene.tell(f"Client check: each of the {app.count} messages acknowledged in the meantime is stored exactly once")
    scene.run("site_sync")
    return app


def _lose(scene: Scene, planned: App) -> None:
    """The site is lost with its last messages. It returns, and takes messages again."""
    a, b = scene.a, scene.b
    assert isinstance(a, Server)
    scene.link.cut()
    last = scene.publish(a, "last", BEFORE)
    a.kill()
    scene.tell(f"The link fails. Site A accepts {last.count} more messages, and is then killed")
    with App(b, "after") as after:
        report = scene.run("site_failover", site_failover_confirm="A")
        after.wait(50)
    expect({one["stream"] for one in report["lost"]} == set(NAMES), "the report does not list both streams")
    found = scene.missing(b, planned, after), scene.missing(b, last)
    expect(found == (0, last.count), f"site B is missing {found}")
    scene.tell(f"Client check on site B: only the last {last.count} messages are missing, as the report warned")

    a.start()
    wrong = scene.publish(a, "wrong", AFTER)
    scene.link.resume()
    scene.join()
    scene.tell(f"Split brain: site A restarts after the failover to B, and accepts {wrong.count} messages")
    report = scene.run("site_status")
    expect({one["step"] for one in report["results"]} == {"mirror_split"}, "site_status did not detect the split brain")
    report = scene.run("site_failback", "planned")
    only = last.count + wrong.count
    expect(str(only) in report["sentence"], f"the plan does not list the {only} messages that exist only on site A")
    report = scene.run("site_failback", site_failback_confirm="A")
    for name, one in (("A", a), ("B", b)):
        found = scene.missing(one, planned, after), scene.missing(one, last, wrong)
        expect(found == (0, only), f"{name} is missing {found}")
    saved = sorted({one["saved"] for one in report["details"]["rejoin"]})
    expect(all(Path(path).is_dir() for path in saved), f"there is no backup in {saved}")
    scene.tell(
        f"Site A is active again. The {only} messages that existed only on A are in the safety backups listed in the "
        "report. Client check: both sites store all other messages exactly once"
    )
