# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compares what the tools say and do with the plain client's record."""

from __future__ import annotations

import collections
import dataclasses
from collections.abc import Mapping

from . import reports
from .reports import CLEAR, LOSS, UNSURE, Report
from .truth import Message, Messages, Truth

AGREED, FALSE_CLEAR, FALSE_ALARM, NOT_UNDONE = "agreed", "false all-clear", "false alarm", "did not undo"
VERDICTS = (AGREED, UNSURE, FALSE_CLEAR, FALSE_ALARM, NOT_UNDONE)
TOOLS = ("backup", "prune", "verify", "assess", "history", "restore")
#: These may be deliberate. They protect no backup set, and only the first backup after them has to warn.
_PURGES = {"purge", "purge_subject", "purge_oldest", "delete_message"}


@dataclasses.dataclass(frozen=True)
class Finding:
    """`cause`: the incident, or the check that failed."""

    tool: str
    verdict: str
    cause: str
    detail: str

    @property
    def label(self) -> str:
        return f"{self.tool}: {self.verdict} ({self.cause})"


def _causes(lost: Mapping[Message, str]) -> str:
    return ", ".join(sorted(set(lost.values())))


class Judge:
    def __init__(self, truth: Truth, label: str) -> None:
        self._truth, self._label = truth, label
        #: By tool, verdict, and whether the tool had a loss to report.
        self.counts = collections.Counter[tuple[str, str, bool]]()
        self.findings: list[Finding] = []
        #: Whether the last report of each tool had a doubt, and what it had to report.
        self._doubts: dict[str, bool] = {}
        self._due: dict[str, dict[Message, str]] = {}

    def _record(self, tool: str, verdict: str, *, due: bool, cause: str = "", detail: str = "") -> str:
        self.counts[tool, verdict, due] += 1
        if verdict not in (AGREED, UNSURE):
            self.findings.append(Finding(tool, verdict, cause, detail))
        return verdict

    def _provable(self, tool: str) -> dict[Message, str]:
        """The lost messages that a tool has the evidence to report."""
        truth = self._truth
        lost = truth.restorable()
        if tool == "assess" and (not truth.live.exists or truth.live.last_seq < truth.saved.last_seq):
            proven = ((one, cause) for one, cause in truth.missing().items() if one in truth.saved.messages)
            lost.update((one, cause) for one, cause in proven if cause not in _PURGES)
        # The server still counts them, so `backup_set` judges those who read them.
        excused = truth.corrupt()
        if tool in ("assess", "restore"):
            # Its confirmation has accepted the loss, except for the protection of the set.
            excused |= {one for one, cause in lost.items() if cause == "replace"}
        if tool == "backup":
            lost = {one: cause for one, cause in lost.items() if cause not in _PURGES or one in truth.newest}
        return {one: cause for one, cause in lost.items() if one not in excused}

    def report(self, tool: str, report: Report) -> str:
        """Judge a report of backup, assess, history or a merge in check mode, before `truth` has any new set."""
        truth, said, lost = self._truth, reports.claim(report, self._label), self._provable(tool)
        told = f"{report['sentence']} {sorted(reports.codes(report, self._label))}"
        self._doubts[tool], self._due[tool] = reports.doubts(report, self._label), lost
        if "empty_meta_file" in truth.missing().values() and reports.calls_lost(report, self._label):
            return self._record(tool, FALSE_ALARM, due=True, cause="the messages are on the disk", detail=told)
        if lost and said == CLEAR:
            detail = f"{len(lost)} messages are lost: {told}"
            return self._record(tool, FALSE_CLEAR, due=True, cause=_causes(lost), detail=detail)
        # A merge was asked for. It may return what the application removed, or a loss that was accepted.
        has_more = not truth.live.exists or truth.newest - truth.live.messages
        # The first backup after a purge names it. Accepting the purge ends only the reports that repeat.
        is_news = tool == "backup" and reports.only_purged(report, self._label)
        if not truth.incidents and (reports.plans(report, self._label) or is_news) and has_more:
            return self._record(tool, AGREED, due=False)
        # A merge may refuse a set that lacks the stream, or has more than the stream's limits can take.
        may_fail = tool == "restore" and not (truth.newest and truth.newest <= truth.live.messages)
        fails = reports.has_failed(report) and not may_fail
        if not truth.incidents and (said == LOSS or fails):
            return self._record(tool, FALSE_ALARM, due=False, cause="no open loss", detail=told)
        return self._record(tool, UNSURE if said == UNSURE else AGREED, due=bool(lost))

    def backup_set(self, backup: Report, verify: Report, restored: Messages | str) -> None:
        """Judge the newest set by what a client reads after its restore, or by the error of that restore."""
        truth, verified = self._truth, reports.claim(verify, self._label)
        if isinstance(restored, str):
            for tool, report in (("backup", backup), ("verify", verify)):
                verdict = AGREED if reports.has_failed(report) else FALSE_CLEAR
                self._record(tool, verdict, due=True, cause="does not restore", detail=restored)
            return
        live, flipped = truth.live.messages, {one for one, cause in truth.missing().items() if cause == "flip_bit"}
        lacks, extra = truth.keep(live) - restored, truth.keep(restored) - live
        # An earlier backup of a damaged message is better than the stream.
        wrong = lacks or (extra and not truth.live.unreadable and not extra <= flipped)
        if truth.live.exists and wrong and not reports.has_failed(backup):
            detail = f"The newest set lacks {len(lacks)} messages of the stream, and has {len(extra)} others."
            self._record("backup", FALSE_CLEAR, due=True, cause="the set differs", detail=detail)
        elif truth.corrupt() - restored and verified == CLEAR and not reports.has_failed(backup):
            self._record("verify", FALSE_CLEAR, due=True, cause="flip_bit", detail=verify["sentence"])
        elif verified != CLEAR and not truth.incidents and not reports.has_failed(backup):
            self._record("verify", FALSE_ALARM, due=False, cause="no open loss", detail=verify["sentence"])
        else:
            self._record("verify", UNSURE if verified == UNSURE else AGREED, due=bool(flipped - restored))

    def prune(self, before: Mapping[Message, str]) -> None:
        """`before`: what was restorable before the prune."""
        truth = self._truth
        missing, after = truth.missing(), truth.restorable()
        protected = {one: cause for one, cause in before.items() if cause not in _PURGES and one in missing}
        gone = {one: cause for one, cause in protected.items() if one not in after}
        detail = f"It deleted the only backup of {len(gone)} lost messages."
        self._record("prune", FALSE_CLEAR if gone else AGREED, due=bool(protected), cause=_causes(gone), detail=detail)

    def promised(self, tool: str) -> dict[Message, str]:
        """The messages that the commands of a tool's last report must return."""
        restorable = self._truth.restorable()
        return {one: cause for one, cause in self._due[tool].items() if one in restorable}

    def undo(self, tool: str, wanted: Mapping[Message, str], destroyed: Messages, last: str) -> bool:
        """Judge the printed commands, which had to return `wanted`. `last`: what the last one said."""
        left = {one: wanted[one] for one in wanted.keys() & self._truth.missing().keys()}
        detail = f"{len(left)} of {len(wanted)} messages are still lost, and {len(destroyed)} were destroyed: {last}"
        verdict = NOT_UNDONE if left or destroyed else AGREED
        if left and not destroyed and len(self._truth.incidents) > 1 and self._doubts.get(tool):
            verdict = UNSURE  # it has named one loss, and says that it cannot tell of another
        cause = "destroys messages" if destroyed else _causes(left)
        return self._record(tool, verdict, due=bool(wanted), cause=cause, detail=detail) == AGREED

    def acceptance(self, tool: str, problem: str) -> None:
        self._record(tool, NOT_UNDONE if problem else AGREED, due=True, cause="cannot accept", detail=problem)
