# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A month without faults: a stream grows by 1 % a day, and the jobs have their default settings. Counts the uploads."""

from __future__ import annotations

import contextlib
import json
import os
import random
import re
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from servers import Options, Server
from tools.checkout import ROOT

from . import runbooks
from .application import Client
from .clock import DAY, HOUR
from .host import Host
from .judge import Finding
from .processes import Pause, Result
from .report import Report
from .storage import ACCOUNT, Directory

#: Whether the host has a local repository, and whether a continuous backup runs besides the nightly one.
SETUPS = {
    "continuous-diskless": (False, True),
    "continuous-copy": (True, True),
    "nightly-diskless": (False, False),
    "nightly-copy": (True, False),
}
DAYS, EVENTS = 30, 500_000
#: All uploads, as a multiple of the first backup, which is the compressed stream.
GOAL = 2.5
_INTERVALS = 5


class Publisher(Client):
    """Publishes small JSON events."""

    def __init__(self, server: Server) -> None:
        super().__init__(server)
        self._chance = random.Random(1)

    def create(self, stream: str) -> None:
        self.ask(f"STREAM.CREATE.{stream}", {"name": stream, "subjects": [f"{stream}.>"]})

    def publish(self, stream: str, count: int) -> None:
        async def work() -> None:
            client, chance = self._reader.client, self._chance
            for left in reversed(range(count)):
                event = {
                    "id": chance.randbytes(16).hex(),
                    "type": chance.choice(["order.created", "order.paid", "order.shipped"]),
                    "customer": chance.randrange(10**6),
                    "amount": chance.randrange(10**5) / 100,
                    "currency": "EUR",
                    "region": "eu-west",
                }
                message = f"{stream}.{event['type']}", json.dumps(event).encode()
                await (client.publish(*message) if left % 2000 else client.request(*message, 60))

        self._runner.run(work())

    def state(self, stream: str) -> dict[str, Any]:
        return dict(self.ask(f"STREAM.INFO.{stream}")["state"])


class Site:
    """A server, and a backup host with an encrypted store. Its backups have only a metadata key."""

    def __init__(self, home: Path, report: Report, stack: contextlib.ExitStack, *, local: bool = False) -> None:
        server = stack.enter_context(Server(Options()))
        os.environ["NATS_URL"] = server.url  # a task without a login must not try the default address
        self.live = stack.enter_context(contextlib.closing(Publisher(server)))
        self.host, self.store = Host(home, report, "", metadata_key=True), Directory(home / "store", "file://")
        self.host.add_key()
        self._storages: list[Any] = [Directory(home / "backups"), self.store] if local else [self.store]
        self.host.clock.offset = -time.time() % DAY + HOUR / 4
        self.uploaded = 0

    def advance(self, seconds: float) -> None:
        self.host.clock.offset += seconds
        self.host.clock.age_store(seconds)

    def job(self, role: str, pause: Pause | None = None, **variables: Any) -> None:
        def run_module(module: str, arguments: dict[str, Any]) -> Result:
            result = self.host.run(module, arguments, pause)
            self.uploaded += self.host.counts[module]["uploaded"]
            return result

        inventory = self.host.inventory(self._storages, {"daily": DAYS})
        inventory["jetstream_accounts"] = [{"name": ACCOUNT, **self.live.server.connection()}]
        outcome = runbooks.run(role, inventory | variables, run_module)
        assert outcome["outcome"] not in ("failed", "refused"), outcome["sentence"]

    def module(self, name: str, pause: Pause | None = None, **options: Any) -> dict[str, int]:
        """Run one module on the store, and return its counts."""
        options = {**self.host.access(self.store), **options}
        result = self.host.run(f"jetstream_{name}", {key: one for key, one in options.items() if one}, pause)
        assert not result.get("failed"), result["msg"]
        return self.host.counts[f"jetstream_{name}"]

    def restore(self, stream: str) -> dict[str, int]:
        """Restore one stream from the store to a new server, and return the counts."""
        with Server(Options()) as server, contextlib.closing(Publisher(server)) as target:
            counts = self.module("account_restore", **server.connection(), set="latest", streams=[stream])
            assert target.state(stream) == self.live.state(stream)
        return counts


def month(setup: str, home: Path, report: Report, stack: contextlib.ExitStack) -> None:
    local, continuous = SETUPS[setup]
    site, left = Site(home, report, stack, local=local), 0
    site.live.create("EVENTS")
    site.live.publish("EVENTS", EVENTS)
    site.job("backup")
    first, size = site.uploaded, site.live.state("EVENTS")["bytes"]

    def interval(_succeeded: bool = True) -> bool:
        nonlocal left
        site.live.publish("EVENTS", round(EVENTS / 100 / 24 / _INTERVALS))
        site.advance(HOUR / _INTERVALS)
        left -= 1
        return left <= 0

    for report.day in range(1, DAYS + 1):
        before = site.uploaded
        # The service restarts every hour.
        for _hour in range(24 if continuous else 0):
            left = _INTERVALS
            interval()
            site.job("archive", interval)
        if not continuous:
            site.live.publish("EVENTS", EVENTS // 100)
            site.advance(DAY)
        site.job("backup", **({} if continuous else {"backup_mode": "auto"}))
        report.measure("uploaded bytes", site.uploaded - before)
    restored, stored = site.restore("EVENTS"), site.store.usage(site.host.clock)["stored bytes"]
    daily, estimate = (site.uploaded - first) / DAYS, _estimate(size, first)
    report.title = (
        f"{setup}: a stream of {size:,} bytes, first backup {first:,}; uploaded {site.uploaded / first:.2f} times that"
        f" and {site.uploaded / size:.2f} times the stream,"
        f" {daily:,.0f} a day (sizing: up to {estimate:,.0f}); stored {stored:,};"
        f" a restore downloads {restored['downloaded']:,} in {restored['requests']:,} requests"
    )
    if site.uploaded > GOAL * first:
        report.add([Finding("uploads", f"more than {GOAL} times the first backup")])
    if daily > estimate:
        report.add([Finding("sizing", "the uploads exceed the calculator's estimate")])


def _estimate(size: int, compressed: int) -> float:
    """The calculator's uploads per day. It rounds to gigabytes, so it gets a million such streams."""
    options = {"gigabytes": size / 1000, "streams": 10**6, "new": 1, "packed": 100 * compressed / size}
    options["interval"] = HOUR / _INTERVALS
    command = [sys.executable, str(ROOT / "extensions/sizing/sizing.py"), *(f"--{k}={v}" for k, v in options.items())]
    (figure,) = re.findall(r"uploads per day: up to ([\d,]+) GB", subprocess.check_output(command, text=True))
    return int(figure.replace(",", "")) * 1000
