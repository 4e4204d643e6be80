# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plays the steps of one seed. After each, the tools report and are judged."""

from __future__ import annotations

import random
from collections.abc import Callable
from pathlib import Path
from typing import Any

import nats.errors

from lifetime.truth import rfc3339
from servers.server import Server

from . import reports
from .draws import Case, Step
from .host import ACCOUNT, Host
from .judge import Judge
from .reports import LOSS, Report
from .truth import Messages, Seen, Truth
from .world import RESETS, World

_MERGE = {"restore_on_conflict": "merge"}
#: How often an operator runs a tool again for more commands.
_ROUNDS = 3


class Play:
    """`spare`: an empty server, for trial restores."""

    def __init__(self, seed: int, case: Case, spare: Server, home: Path, log: Callable[[str], None]) -> None:
        self._case, self._spare, self._rng = case, spare, random.Random(f"details {seed}")
        self.world = World(case, spare.version, home, self._rng)
        self.host = Host(case, self.world.endpoint, home, log)
        self._stream, self._truth = self.world.app.stream, Truth(self.world.app.limits)
        self._truth.flipped = self.world.flipped
        self._label = f"{ACCOUNT} > {self._stream}"
        self.judge = Judge(self._truth, self._label)
        #: The last report of each tool, unless the stream has changed since.
        self._said: dict[str, Report] = {}
        self._set_before_incident = ""

    def step(self, step: Step) -> None:
        name, options = step.name, step.options
        said, self._said = self._said, {}
        if name in ("undo", "accept", "restore"):
            self._said = said
        if name in ("backup", "undo", "accept", "restore", "mend_meta_file"):
            getattr(self, f"_{name}")(**options)
        elif hasattr(self.world.app, name):
            self._traffic(name, **options)
        else:
            self._incident(name, **options)
        for tool in ("assess", "history", "restore"):
            # Without a backup, only assess has anything to compare.
            if tool not in self._said and (tool == "assess" or self._truth.sets):
                self._look(tool)

    def _traffic(self, name: str, **options: Any) -> None:
        try:
            purged = self.world.traffic(name, **options)
        except nats.errors.TimeoutError:
            if not self.world.damaged:
                raise
            # A server can loop forever over a corrupt message that it has to remove, and then does not even stop.
            self.world.kill()
            self._truth.incident("flip_bit", self.world.read())
            purged = []
        seen = self.world.read()
        if self.world.damaged and self._truth.live.exists and not seen.exists:
            self._truth.incident("flip_bit", seen)
        self._truth.traffic(seen, purged)

    def _incident(self, name: str, writes: int = 0, hot: bool = False) -> None:
        existed, self._set_before_incident = self._truth.live.exists, next(reversed(self._truth.sets), "")
        if name != "replace":
            getattr(self.world, name)()
        elif self._truth.sets:
            chosen = self._rng.choice(list(self._truth.sets))
            self.host.restore({**self._selection(), "restore_set": chosen, "restore_on_conflict": "replace"})
        seen = self.world.read()
        # A corrupt record stays on the disk, also if its message expires at once.
        is_corrupt = name == "flip_bit" and self.world.damaged
        self._truth.incident(name, seen, always=name in RESETS or is_corrupt or seen.exists != existed)
        if writes:
            self._traffic("write", count=writes, hot=hot)

    def _selection(self) -> dict[str, Any]:
        return {"restore_account": ACCOUNT, "restore_streams": [self._stream]}

    def _look(self, tool: str) -> Report:
        if tool == "backup":
            return self._backup()
        state = self.host.saved_state()
        check = tool == "restore" or (tool == "assess" and not self._case.saves_state)
        self._said[tool] = report = self.host.run(tool, _MERGE if tool == "restore" else {}, check=check)
        self.judge.report(tool, report)
        if state != self.host.saved_state():
            self._truth.saved = self._truth.live
        return report

    def _backup(self) -> Report:
        truth = self._truth
        report = self.host.run("backup")
        self._said = {"backup": report}
        self.judge.report("backup", report)
        if truth.live.unreadable:  # the snapshot can make the server drop the corrupt message, and its neighbours
            truth.incident("flip_bit", self.world.read())
        before, names = truth.restorable(), self.host.sets()
        sets = {name: truth.sets.get(name, frozenset()) for name in names}
        if names:
            newest = names[-1]
            restored = sets[newest] or self.host.content(newest, self._stream, self._spare, damaged=self.world.damaged)
            verify = self.host.run("verify", check=not self._case.records_verify)
            self.judge.backup_set(report, verify, restored)
            sets[newest] = frozenset() if isinstance(restored, str) else restored
        truth.backed_up(sets)
        if self._case.prunes:
            self.judge.prune(before)
        return report

    def _commands(self, report: Report) -> list[dict[str, Any]]:
        """The restores that a report leads to. A merge that has planned something is run without --check."""
        if reports.leads_to_history(report):
            return [*reports.restores(report), *reports.restores(self.host.run("history"))]
        return reports.restores(report) or (
            [_MERGE] if reports.plans(report, self._label) or reports.left_out(report) else []
        )

    def _as_advised(self, variables: dict[str, Any]) -> Report:
        """Run a restore, and do what it advises if it cannot merge or the stream is too full."""
        report = self.host.restore(variables)
        if reports.advises_replacement(report):
            self._backup()
            self.host.restore({**variables, "restore_on_conflict": "replace"})
            variables = {**self._selection(), **_MERGE, "restore_set": self.host.sets()[-1]}
            report = self.host.restore(variables)
        if not (reports.needs_room(report) or reports.left_out(report)):
            return report
        with self.world.without_limit():
            return self.host.restore(variables)

    def _run_restores(self, commands: list[dict[str, Any]]) -> tuple[Messages, Report]:
        """Returns the messages that they have destroyed, and the last report."""
        done = [self._as_advised(one) for one in commands]
        recorded = all(one.get("restore_repository") in (None, str(self.host.repository)) for one in commands)
        destroyed = self._truth.restored(self.world.read(), recorded=recorded)
        if self._truth.restorable() and any(map(reports.merged_before, done)):
            # The operator knows that these jobs were lost again, and not done.
            self.host.delete_merge_logs()
            done = [self._as_advised(one) for one in commands]
            destroyed |= self._truth.restored(self.world.read(), recorded=recorded)
        self._said = {}
        return destroyed, done[-1]

    def _undo(self, first: str) -> None:
        """Follow the commands of the first tool that reports a loss."""
        if not (self._truth.incidents and self._truth.sets):
            return
        for tool in dict.fromkeys((first, "assess", "history", "restore")):
            report = self._said.get(tool) or self._look(tool)
            if reports.claim(report, self._label) == LOSS:
                self._follow(tool, report)
                return

    def _follow(self, tool: str, report: Report) -> None:
        truth, destroyed, followed = self._truth, frozenset(), []
        wanted = self.judge.promised(tool)
        last = report
        for _round in range(_ROUNDS):
            commands = [one for one in self._commands(report) if one not in followed]
            if not commands:
                break
            followed += commands
            gone, last = self._run_restores(commands)
            destroyed |= gone
            if not wanted.keys() & truth.missing().keys():
                break
            report = self._look(tool)
        undone = self.judge.undo(tool, wanted, destroyed, last["sentence"])
        if undone and followed and not reports.has_failed(last) and not truth.restorable():
            truth.undone()

    def _accept(self) -> None:
        """Accept the loss with the command of assess, and with that of backup if it still prints one."""
        accepted = False
        for tool in ("assess", "backup") if self._truth.incidents else ():
            # Between the two commands, either tool may know of the acceptance or not.
            report = self.host.run(tool, check=True) if accepted else self._said.get(tool) or self._look(tool)
            command = reports.acceptance(report, self._label)
            if command:
                done = self.host.run(*command)
                self.judge.acceptance(tool, done["sentence"] if reports.has_failed(done) else "")
                accepted = True
            elif reports.calls_lost(report, self._label):
                self.judge.acceptance(tool, f"It prints no command: {report['sentence']}")
        if accepted:
            self._truth.accept()
            self._backup()

    def _restore(self, part: str, copy: bool) -> None:
        """The operator's own merge of the set with the most lost messages: all or a part, perhaps from a copy."""
        truth = self._truth
        if not (lost := truth.restorable()):
            return
        name = max(reversed(truth.sets), key=lambda one: len(lost.keys() & truth.sets[one]))
        wanted = {one: cause for one, cause in lost.items() if one in truth.sets[name]}
        middle = sorted(wanted)[len(wanted) // 2]
        variables = {**self._selection(), **_MERGE, "restore_set": name}
        variables |= {"restore_options": {part: rfc3339(middle.time_ns)}} if part else {}
        variables |= {"restore_repository": str(self.host.copy())} if copy else {}
        destroyed, last = self._run_restores([variables])
        wanted = {one: cause for one, cause in wanted.items() if not part or one == middle}
        for one in truth.corrupt():  # a merge takes the server's word that it has the message
            wanted.pop(one, None)
        undone = self.judge.undo("restore", wanted, destroyed, last["sentence"])
        is_whole = undone and not (part or copy or truth.restorable())
        if is_whole and self._set_before_incident in truth.sets and name < self._set_before_incident:
            # Later values have replaced all that this set could return. Only its merge can show that to the tools.
            destroyed, last = self._run_restores([{**variables, "restore_set": self._set_before_incident}])
            undone = self.judge.undo("restore", wanted, destroyed, last["sentence"])
        if is_whole and undone:
            truth.undone()
        else:
            truth.incidents.append("restore")
        if undone and not (part and truth.restorable()):
            truth.saved = Seen()  # as in `undone`, also after a copy, or a filter that has left nothing out

    def _mend_meta_file(self) -> None:
        """The operator first tries the restores, which must not cost a message that is still on the disk."""
        truth, last = self._truth, ""
        wanted = {one: cause for one, cause in truth.missing().items() if cause == "empty_meta_file"}
        if truth.sets and wanted:
            for one in reports.restores(self.host.run("assess", check=True)) or [self._selection()]:
                last = self.host.restore(one)["sentence"]
        self.world.mend_meta_file()
        destroyed = truth.restored(self.world.read())
        if self.world.has_dropped_messages():
            truth.blame("flip_bit", wanted)
            wanted = {}
        if self.judge.undo("restore", wanted, destroyed, last):
            truth.incidents.remove("empty_meta_file")
