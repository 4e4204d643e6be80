# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lists, restores and damages one repository, and hands the results to the judge."""

from __future__ import annotations

import bisect
import random
import re
from collections.abc import Callable, Iterable
from typing import Any

from . import judge
from .application import Client
from .host import Host
from .judge import Finding, History, Ranges, Restore
from .processes import Result
from .storage import Bucket, Directory
from .truth import Point, Truth, rfc3339

_NEVER = 2**63


class Auditor:
    def __init__(
        self, storage: Directory | Bucket, host: Host, target: Client, truth: Truth, chance: random.Random
    ) -> None:
        self.storage, self.history = storage, History(truth)
        self.name = "store" if "://" in storage.address else "directory"
        self._host, self._target, self._chance = host, target, chance
        #: Retention may have deleted what is older than the first, and damage what is older than the second.
        self.window_start = self.intact_since = 0
        #: Whether an object was ever damaged, and how, if no verification has recorded that yet.
        self.damaged, self.unverified = False, ""
        self.damaged_on = 0
        #: The last recovery point of each lost stream, until the operator accepts the loss.
        self.protected: dict[str, Point] = {}
        #: The arguments of the last scheduled prune.
        self.prune_arguments: dict[str, Any] = {}

    @property
    def has_backup(self) -> bool:
        return any(one.certain for one in self.history.points)

    @property
    def newest_is_intact(self) -> bool:
        return any(one.certain and one.began >= self.intact_since for one in self.history.points)

    def _report(self, findings: Iterable[Finding], time: int = _NEVER) -> None:
        """Name the circumstances, so that one defect does not hide another with the same symptom."""
        points = self.history.points
        since = points[max(bisect.bisect(points, time, key=lambda one: one.began) - 1, 0) :]
        circumstances = {"skew": any(one.skewed for one in since), "damage": self.damaged}
        named = (Finding(kind, f"{self.name}: {text}") for kind, text in findings)
        self._host.report.add(named, [name for name, holds in circumstances.items() if holds])

    def _info(self, **options: Any) -> Result:
        return self._host.run("jetstream_backup_info", {**self._host.access(self.storage), **options})

    def _ranges(self) -> Ranges:
        ranges = judge.ranges_of(self._info())
        for name, own in ranges.items():
            self._host.report.log(f"    {name}: {[f'{rfc3339(a)[11:26]}..{rfc3339(b)[11:26]}' for a, b in own]}")
        return ranges

    def _restore(self, time: int = 0, *, newest_key: bool = False, **options: Any) -> Restore:
        options |= self._target.server.connection() | self._host.access(self.storage, newest_key=newest_key)
        result = self._host.run(
            "jetstream_account_restore", options | ({"before": rfc3339(time)} if time else {"set": "latest"})
        )
        self._host.report.checks["restore"] += 1
        return Restore(time, result, self._target.take_all())

    def _probe(self, times: Iterable[int], ranges: Ranges) -> list[Restore]:
        restores = []
        for time in times:
            restore = self._restore(time)
            listed = [name for name in ranges if judge.covers(ranges, name, time, time)]
            self._host.report.checks["listed time" if listed else "unlisted time"] += 1
            if restore.result.get("failed") and listed and self.damaged:
                # One damaged stream fails the account's restore. The manual says to leave it out.
                restore = self._restore(time, streams=listed)._replace(selected=frozenset(listed))
            hidden = self.unverified in ("truncate", "flip")
            self._report(self.history.check_restore(restore, ranges, hidden_damage=hidden), time)
            restores.append(restore)
        return restores

    def _draw_time(self, ranges: Ranges) -> int:
        """A recent time, one in the window, one in the whole life, or the edge of a listed range."""
        times = sorted([*self.history.truth.times, *(one.ended for one in self.history.points)])
        edges = [edge for own in ranges.values() for one in own for edge in one if times[0] <= edge <= times[-1]]
        pool = (
            self._chance.choice(
                [times[-20:], times[-20:], [one for one in times if one >= self.window_start], times, edges]
            )
            or times
        )
        return pool[int(self._chance.random() * len(pool))]

    def audit(self, restores: int) -> None:
        """Check the list of restorable times, and restore some times."""
        ranges = self._ranges()
        for time, finding in self.history.check_window(ranges, max(self.window_start, self.intact_since)):
            self._report([finding], time)
        self._probe([self._draw_time(ranges) for _restore in range(restores)], ranges)

    def check_newest(self, *, newest_key: bool = False) -> None:
        """The newest backup set has the last successful backup, or a later one."""
        restore = self._restore(newest_key=newest_key)
        self._report(self.history.check_newest(restore))
        # Uploads are atomic, so a kill leaves no unfinished set in a store.
        if self.name == "store" and not self.damaged and judge.warns(restore.result, "repository_damaged"):
            self._report([Finding("newest_set_damaged", str(restore))])

    def check_protected(self, stream: str) -> None:
        """The last backup of a lost stream has survived every prune."""
        if point := self.protected.pop(stream, None):
            restore = self._restore(point.ended, streams=[stream])
            if restore.account.get(stream) != point.account[stream]:
                text = (
                    f"{stream} {judge.difference(restore.account.get(stream), point.account[stream])} after {restore}"
                )
                self._report([Finding("last_backup_lost", text)], point.ended)

    def prune(self, arguments: dict[str, Any], keep: dict[str, Any], *, compare: bool) -> Result:
        """Run a scheduled prune. Compare a restore before and after it if `compare`, and often after damage."""
        self.prune_arguments = arguments
        self.window_start = max(self.window_start, self.history.window_start(keep, self._host.clock.host_time()))
        times = [one.ended for one in self.history.points if self.window_start <= one.began < self.intact_since]
        times = times if self.unverified or self._chance.random() < 0.4 else []
        times += [one.ended for one in self.history.points[-4:] if compare and self.window_start <= one.began]
        before = [self._restore(self._chance.choice(times))] if times else []
        try:
            return self._host.run("jetstream_backup_prune", arguments)
        finally:
            self._check_prune(before, [self._restore(one.time) for one in before])

    def _check_prune(self, before: list[Restore], after: list[Restore]) -> None:
        for time, finding in self.history.check_prune(before, after, self.window_start):
            self._report([finding], time)

    def verify(self, now: int) -> None:
        """Record a full verification. From here on, the list must be right, and new history complete."""
        self._info(verify="full")
        self.unverified, self.intact_since = "", now

    def _draw_object(self, chance: random.Random) -> tuple[str, int]:
        """An object, and when it was written. Each kind is equally likely, and recent objects are preferred."""
        written, kinds = self.storage.written(), dict[str, list[str]]()
        for key in sorted(written, key=lambda key: -written[key]):
            kind = re.sub(r"[^/.]*[0-9A-Z][^/.]*|\.age", "", key).rstrip(".")
            # The seeds of the planted bugs rely on the alphabetical order of the kinds.
            kinds.setdefault({"at-work": "locks", "commits": "markers"}.get(key.partition("/")[0], kind), []).append(
                key
            )
        keys = kinds[sorted(kinds)[int(chance.random() * len(kinds))]]
        key = keys[int(chance.random() ** 3 * len(keys))]
        return key, int(written[key] * 1e9)

    def damage(self, chance: random.Random, keep: dict[str, Any], verify_passes: Callable[[], bool]) -> None:
        """Damage one object, then restore, verify and prune. `verify_passes`: runs the playbook in check mode."""
        history, storage, report = self.history, self.storage, self._host.report
        key, written = self._draw_object(chance)
        how, content = chance.choice(["lose", "lose", "truncate", "flip"]), storage.read(key)
        how = how if content else "lose"
        at, undo = int(chance.random() * len(content)), chance.random() < 0.5
        ranges, ends = self._ranges(), [one.ended for one in history.points]
        near = min(bisect.bisect(ends, written), len(ends) - 1)
        times = sorted({*ends[near : near + 2], ends[-1], self._draw_time(ranges)})
        intact = self._probe(times, ranges)

        report.log(f"DAMAGE in the {self.name}: {how} {key} at byte {at} of {len(content)}")
        report.events[f"{how} object"] += 1
        if how == "lose":
            storage.delete(key)
        else:
            storage.write(key, content[:at] + (bytes([content[at] ^ 1]) + content[at + 1 :] if how == "flip" else b""))
        self.damaged, self.unverified, self.intact_since = True, how, _NEVER
        self.damaged_on = report.day
        self.protected.clear()
        self.window_start = max(self.window_start, history.window_start(keep, self._host.clock.host_time()))
        damaged = self._probe(times, self._ranges())

        # Check mode records nothing, so the next prune and backup have to notice the damage themselves.
        if affected := history.worsened(intact, damaged):
            passed = self._info(verify="full", _ansible_check_mode=True).get("valid", False)
            self._report(judge.check_verification(affected, "verify: full", passed=passed), affected[0].time)
        if affected := history.worsened(intact, damaged, self.window_start):
            self._report(
                judge.check_verification(affected, "the verify playbook", passed=verify_passes()), affected[0].time
            )

        if self.prune_arguments and self._host.run("jetstream_backup_prune", self.prune_arguments).get("changed", True):
            pruned = self._probe(times, self._ranges())
            self._check_prune(damaged, pruned)
        if undo and affected:
            # With the object back from an old version, only what the prune has deleted can still be missing.
            report.log(f"UNDO the damage to {key}")
            storage.write(key, content)
            repaired = [self._restore(one.time, streams=sorted(one.selected or "*")) for one in intact]
            self._check_prune(intact, repaired)
