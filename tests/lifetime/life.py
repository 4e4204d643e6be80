# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""One seed: the schedule of a backup host, and the events that disturb it."""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import os
import random
import re
import shutil
import subprocess
import time
from pathlib import Path
from typing import Any

from servers import Options, Server, binaries

from . import judge, runbooks
from .application import Application, Client
from .auditor import Auditor
from .clock import DAY, HOUR
from .host import LAYOUTS, Host, PlannedFault
from .judge import Finding
from .processes import KilledError, Pause, Result
from .report import Report
from .storage import ACCOUNT, Bucket, Directory, PlainObjectStore
from .truth import Point

ARCHIVE, BACKUP = "jetstream_account_archive", "jetstream_account_backup"
COPY, PRUNE, REKEY = "jetstream_backup_copy", "jetstream_backup_prune", "jetstream_backup_rekey"
#: Retention rules. The first ones are the manual's; the last leaves only what the safety rules protect.
KEEP: list[dict[str, Any]] = [
    *[{"daily": 30}] * 3,
    *[{"daily": 7, "weekly": 4}] * 2,
    {"daily": 7, "recovery_window": "10d"},
    {"last": 1},
]
#: The day by which these rules, and the chains that their sets need, have reached their full size.
SETTLED = 40
# By default, a chain ends at 1 MiB or more. So few messages do not reach that in a life, and nothing would level off.
_CHAIN_MAX = "64KiB"
#: On one day the host's clock agrees with the servers'. That day has so many rounds of all jobs.
SYNCHRONIZED_ROUNDS = 4
_FAULTS = ["kill", "kill", "kill", "retried_write", "lost_store_response", "lost_server_response"]
_CLOCK_ERRORS = [0, 0, -30, 30, -600, 600, -7 * HOUR, 7 * HOUR]


class Life:
    def __init__(
        self, seed: int, layout: str, plant: str, home: Path, report: Report, stack: contextlib.ExitStack
    ) -> None:
        self._seed, self._report = seed, report
        chance = self._chance("setup")
        live, target = (stack.enter_context(Server(Options())) for _server in range(2))
        os.environ["NATS_URL"] = live.url  # a task without a login must not try the default address
        self._application = stack.enter_context(contextlib.closing(Application(live, self._chance("work"), report.log)))
        self._target = stack.enter_context(contextlib.closing(Client(target)))
        self._host = Host(home, report, plant, metadata_key=chance.random() < 0.5)
        local, store = LAYOUTS[layout]
        self._disk, self._disk_lost_on = home / "backups", 0
        #: The repository, and its off-site copy if it has one.
        self._auditors = [self._auditor(Directory(self._disk))] if local else []
        if store:
            s3 = stack.enter_context(PlainObjectStore()) if store == "s3" else None
            self._auditors.append(self._auditor(Bucket(s3) if s3 else Directory(home / "store", "file://")))
        if chance.random() < 0.6 and store:
            self._host.add_key()
        self._keep = dict(chance.choice(KEEP))
        if "recovery_window" not in str(runbooks.role_file("backup", "tasks/prune")):
            self._keep.pop("recovery_window", None)  # a release before 1.3.0
        self._damages = chance.random() < 0.7
        self._synchronized_day = chance.choice([2, 2, 3, 50])
        self._midnight = time.time() // DAY * DAY
        self._clock_error = self._hours = 0
        #: When the running backup began, and whether the last point belongs to a continuous history.
        self._began, self._continuous = 0, False
        #: Without a rekey, a diskless host needs full backups for new keys, which leave a gap (docs/backup.md).
        self._new_recipients = False
        self._uncopied: list[Point] = []
        #: The day on which the operator accepts the loss of each stream.
        self._lost: dict[str, int] = {}
        #: Until the next scheduled backup, a continuous one keeps the last backup of a lost stream (docs/backup.md).
        self._carried: set[str] = set()
        #: How many faults and events there had been at the last restore of the newest set.
        self._disturbances = -1
        report.title = f"seed {seed}: {layout}, {'encrypted' if self._host.keys else 'unencrypted'}, keep {self._keep}"

    def _chance(self, purpose: str) -> random.Random:
        """Each purpose has its own generator, so that a change to the collection does not shift later draws."""
        return random.Random(f"{self._seed} {purpose}")

    def _auditor(self, storage: Directory | Bucket) -> Auditor:
        return Auditor(storage, self._host, self._target, self._application.truth, self._chance("audit"))

    def live(self, days: int, stress: int) -> None:
        """`stress` multiplies the rates of faults and events."""
        report = self._report
        for report.day in range(1, days + 1):
            for number in range(SYNCHRONIZED_ROUNDS if self._synchronized else 1):
                self._scheduled_jobs(self._chance(f"jobs {report.day} {number}"), stress)
                self._events(self._chance(f"events {report.day} {number}"), stress)
            for one in self._auditors if report.day % 5 == 0 else ():
                for name, value in one.storage.usage(self._host.clock).items():
                    report.measure(f"{one.name}: {name}", value)
        for one in self._auditors:
            one.audit(6)
        for name, samples in report.costs.items():
            delay = self._auditors[-1].storage.noncurrent_days if "versioned" in name else 0
            delay += self._disk_lost_on if name.startswith("directory") or name.endswith("file operations") else 0
            report.log(f"{name}: {samples}")
            report.add(judge.check_growth(name, samples, SETTLED + delay))

    @property
    def _synchronized(self) -> bool:
        return self._report.day == self._synchronized_day

    def _set_time(self, hour: int) -> None:
        clock, hours = self._host.clock, self._report.day * 24 + hour
        scheduled = self._midnight + hours * HOUR - self._synchronized_day * DAY + HOUR / 4
        clock.offset = self._clock_error + (0 if self._synchronized else scheduled - time.time())
        clock.age_store(max(hours - self._hours, 0) * HOUR)
        self._hours = max(hours, self._hours)

    # The jobs

    def _scheduled_jobs(self, chance: random.Random, stress: int) -> None:
        """A continuous backup, the nightly backup before, during or after it, and the weekly jobs."""
        if chance.random() < 0.3 * stress:
            module = chance.choice([ARCHIVE, ARCHIVE, BACKUP, PRUNE, COPY if self._auditors[1:] else BACKUP])
            self._host.planned = PlannedFault(module, chance.choice(_FAULTS), chance.random())
        hours = collections.deque(sorted([2, *chance.choice([(0, 1, 1), (0, 1, 14), (1, 9, 20), (8, 14, 20)])]))

        def advance() -> None:
            """Go to the next interval, through the nightly backup if that comes first."""
            while hours:
                self._application.work()
                self._set_time(hour := hours.popleft())
                if hour != 2:
                    return
                self._night()

        def pause(succeeded: bool) -> bool:
            self._add_point(certain=succeeded, continuous=True)
            advance()
            self._began = self._application.now()
            return set(hours) <= {2}

        # As systemd does, start a continuous backup again if it has ended early.
        while set(hours) - {2}:
            advance()
            self._job("archive", pause)
        advance()
        self._host.planned = None
        if weekly := {5: "verify", 6: "drill"}.get(self._report.day % 7):
            self._job(weekly)
        for one in self._auditors:
            if one.unverified:
                one.verify(self._application.now())
                # Damage can have reached a set before it was copied.
                self._auditors[-1].intact_since = max(self._auditors[-1].intact_since, one.intact_since)
        # Each audit checks the list of the whole window.
        auditor = self._auditors[self._report.day // 3 % len(self._auditors)]
        if auditor.has_backup and (self._synchronized or self._report.day % 3 == 1):
            auditor.audit(2)

    def _night(self) -> None:
        accepted = [name for name, day in self._lost.items() if day <= self._report.day]
        # Once a recreated stream is full, its limit would have removed the lost messages too, and the protection ends.
        for name in {*accepted, *filter(self._application.is_full, self._lost)}:
            for one in self._auditors:
                one.check_protected(name)
        succeeded = self._job("backup", backup_given_up=[f"{ACCOUNT} > {name}" for name in accepted])
        for name in accepted if succeeded else ():
            del self._lost[name]
        if succeeded and self._disturbances != self._report.events.total():
            self._disturbances = self._report.events.total()
            for one in self._auditors:
                if one.unverified or one is self._auditors[-1]:
                    one.check_newest(newest_key=True)

    def _inventory(self) -> dict[str, Any]:
        server = self._application.server
        return {
            **self._host.inventory([one.storage for one in self._auditors], self._keep),
            "archive_chain_max": _CHAIN_MAX,
            "backup_chain_max": _CHAIN_MAX,
            "jetstream_accounts": [{"name": ACCOUNT, **server.connection()}],
            "jetstream_server_binary": str(binaries.nats_server(server.version)),
        }

    def _job(self, role: str, pause: Pause | None = None, **variables: Any) -> bool:
        """Run a playbook, and return whether it succeeded. It may fail only for a reason that the test has caused."""
        counts, errors, warnings = collections.Counter[str](), list[str](), list[str]()

        def run_module(module: str, arguments: dict[str, Any]) -> Result:
            result = self._module(module, arguments, pause)
            counts.update(self._host.counts[module])
            errors.extend([result["msg"]] if result.get("failed") else [])
            warnings.extend(one["msg"] for one in result.get("warning_details", ()))
            return result

        try:
            outcome = runbooks.run(role, self._inventory() | variables, run_module)
        except KilledError:
            self._after_kill()
            return False
        if _succeeded(outcome):
            self._report.measure(f"{role}: requests", counts["requests"])
            self._report.measure(f"{role}: uploaded bytes", counts["uploaded"])
            self._report.measure(f"{role}: file operations", counts["file operations"])
            return True
        self._report.log(f"{role} failed: {outcome['sentence']}")
        # A retried write has succeeded, so it is no reason.
        lost_response = counts["injected lost_store_response"] or counts["injected lost_server_response"]
        # A set that carries a lost stream is incomplete, which these two report.
        incomplete = role in ("verify", "drill") and self._carried
        advised = self._follow_advice(" ".join(errors))
        if not (advised or lost_response or incomplete or self._meets_damage(role) or self._remove_expired(warnings)):
            damaged = ["damage"] if any(one.damaged for one in self._auditors) else []
            self._report.add([Finding(f"{role}_fails", outcome["sentence"])], damaged)
        return False

    def _meets_damage(self, role: str) -> bool:
        """A drill reads the newest set, and a verification all that have not expired. Other jobs avoid known damage."""
        own = self._auditors[0]
        if role == "verify":
            return own.damaged and self._report.day <= own.damaged_on + SETTLED
        if role == "drill":
            return own.damaged and not own.newest_is_intact
        return any(one.unverified for one in self._auditors)

    def _remove_expired(self, warnings: list[str]) -> bool:
        """Retention never deletes a directory that has lost its set file. A verification asks the operator to."""
        paths = re.findall(r"Backup set (\S+) is unusable .* remove it", "\n".join(warnings))
        for path in paths:
            self._report.log(f"deleting {path}, as advised")
            shutil.rmtree(path)
            Path(f"{path}.json").unlink(missing_ok=True)
        return bool(paths) and self._auditors[0].damaged

    def _after_kill(self) -> None:
        for one in self._auditors:
            if one.newest_is_intact:
                one.check_newest()

    def _follow_advice(self, message: str) -> bool:
        """Do what an error says, if a replaced host or damage explains it."""
        store = self._auditors[-1]
        if (advice := re.search(r"take_over: (\w+)", message)) and advice[1] != self._host.take_over:
            self._host.take_over = advice[1]
            return store.damaged or bool(self._report.events["new host"])
        # The prunes of release 1.2.0 advise this.
        if (advice := re.search(r"(sets/\w+\.json) .*sets: all.*\bdelete\b", message)) and store.damaged:
            self._report.log(f"deleting {advice[1]}, as advised")
            store.storage.delete(advice[1])
            return True
        return False

    def _module(self, module: str, arguments: dict[str, Any], pause: Pause | None) -> Result:
        """Run a module of a job, and note what it adds to the repositories."""
        if module == PRUNE:
            return self._auditors[-1 if "://" in arguments["path"] else 0].prune(
                arguments, self._keep, compare=self._synchronized
            )
        self._began, result = self._application.now(), {"failed": True}
        try:
            result = self._host.run(module, arguments, pause)
        finally:
            if module in (ARCHIVE, BACKUP):
                self._add_point(certain=not result.get("failed"), continuous=module == ARCHIVE)
            elif module == COPY:
                # A copy learns of idle time only with the next new set (docs/backup.md).
                history = self._auditors[-1].history
                idle = history.points and all(one.account == history.points[-1].account for one in self._uncopied)
                self._copied(certain=not result.get("failed") and bool(result["copied"] or not idle))
        if module == BACKUP and not result.get("failed"):
            self._report.add(judge.check_skew_warning(result, self._host.clock.offset))
        return result

    def _add_point(self, *, certain: bool, continuous: bool) -> None:
        application, clock = self._application, self._host.clock
        point = Point(
            self._began,
            application.now(),
            application.account,
            clock.host_time(),
            certain,
            self._continuous and not self._new_recipients,
            bool(clock.offset),
            frozenset(self._carried if continuous else ()),
        )
        self._new_recipients &= not certain
        self._continuous |= continuous and certain
        self._auditors[0].history.points.append(point)
        self._uncopied.append(point)
        if certain and not continuous:
            self._carried.clear()
        self._report.log(f"recovery point{'' if certain else ' (uncertain)'}, host clock {clock.offset:+.0f} s")

    def _copied(self, *, certain: bool) -> None:
        copy, new = self._auditors[-1], self._uncopied
        if not copy.has_backup:
            copy.window_start = new[-1].began  # a new destination starts with the newest set
        copy.history.points = [one for one in copy.history.points if one.began < new[0].began]
        copy.history.points += [dataclasses.replace(one, certain=certain and one.certain) for one in new]
        self._uncopied = [] if certain else new

    # The events

    def _events(self, chance: random.Random, stress: int) -> None:
        rates = {
            self._skew: 0.1,
            self._lose_stream: 0.03,
            self._rotate_key: 0.03,
            # No real host is replaced within the second that names its last set.
            self._replace_host: 0 if self._synchronized else 0.03,
            self._damage: self._damages * (0.4 if self._synchronized else 0.04),
        }
        for event, rate in rates.items():
            own = random.Random(chance.random())
            if own.random() < rate * stress and all(one.has_backup for one in self._auditors):
                event(own)

    def _note(self, event: str, detail: object = "") -> None:
        self._report.events[event] += 1
        self._report.log(f"EVENT {event} {detail}")

    def _skew(self, chance: random.Random) -> None:
        self._clock_error = chance.choice(_CLOCK_ERRORS)
        self._note("clock step", self._clock_error)

    def _lose_stream(self, chance: random.Random) -> None:
        name = self._application.quiet
        stream = self._application.account[name]
        if name in self._lost or not stream.messages:
            return
        self._note("lost stream", name)
        self._lost[name] = self._report.day + chance.randint(2, 12)
        for one in self._auditors:
            last = one.history.points[-1]
            if last.is_certain(name) and last.account.get(name) == stream and one.newest_is_intact:
                one.protected[name] = last
        self._carried.add(name)
        self._application.lose_stream()

    def _rotate_key(self, chance: random.Random) -> None:
        """Change the recipients, and usually re-encrypt. After that, the old keys are destroyed."""
        host, store = self._host, self._auditors[-1]
        if store.name != "store":
            return
        self._note("new key")
        host.add_key()
        self._new_recipients = store is self._auditors[0]
        # A rekey leaves an old version of every object. These must have expired when growth is measured.
        if chance.random() < 0.3 or (store.storage.noncurrent_days and self._report.day >= SETTLED):
            return
        host.planned = PlannedFault(REKEY, "kill", chance.random()) if chance.random() < 0.4 else None
        try:
            result = host.run(REKEY, host.access(store.storage) | host.recipients())
        except KilledError:
            self._after_kill()
            return
        if not result.get("failed"):
            del host.keys[:-1]
            self._new_recipients = False
            if store.newest_is_intact:
                store.check_newest()
        elif not store.damaged:
            self._report.add([Finding("rekey_fails", result["msg"])])

    def _replace_host(self, chance: random.Random) -> None:
        """The new host has an empty disk. Only a repository without an off-site copy is moved to it."""
        self._note("new host")
        shutil.rmtree(self._host.scratch)
        self._host.scratch.mkdir()
        if not self._disk.exists():
            return
        old = self._disk.rename(self._disk.with_name("old"))
        if len(self._auditors) == 1:
            subprocess.run(["cp", "-a", old, self._disk], check=True)
        else:
            local, copy = self._auditors = [self._auditor(Directory(self._disk)), self._auditors[1]]
            self._uncopied, self._continuous, self._disk_lost_on = [], False, self._report.day
            if chance.random() < 0.5:
                access = self._host.access(copy.storage)
                fetch = {**access, "source": access["path"], **self._host.access(local.storage)}
                if not self._host.run("jetstream_backup_fetch", fetch).get("failed"):
                    local.history.points, local.window_start = list(copy.history.points), self._application.now()
                    local.history.first_set = max(len(copy.history.points) - 1, 0)
                    self._carried.update(self._lost)
                elif copy.newest_is_intact:
                    self._report.add([Finding("fetch_fails", "the new host cannot fetch the newest backup set")])
        shutil.rmtree(old)

    def _damage(self, chance: random.Random) -> None:
        auditor = chance.choice(self._auditors)
        inventory = {**self._inventory(), "verify_repository": auditor.storage.address}
        auditor.damage(
            chance, self._keep, lambda: _succeeded(runbooks.run("verify", inventory, self._host.run, check_mode=True))
        )


def _succeeded(report: Result) -> bool:
    return report["outcome"] not in ("failed", "refused")
