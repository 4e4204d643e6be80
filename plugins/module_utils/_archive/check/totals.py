# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare the counts of a full check with what the archive says about itself."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from ..._text.amounts import count, is_or_are
from ..._text.times import format_ns, parse_ns
from ..report import ERROR, WARNING, ArchiveReport, Problem
from ..v1.index import StreamIndex
from .count_messages import Tally

_MEMORY_RECORD = 16
_NAMED = 20


def content_of(tally: Tally) -> dict[str, Any]:
    """Return a tally in the form of ArchiveReport."""
    first, last = tally.first or (0, 0), tally.last or (0, 0)
    return {
        "messages": tally.messages,
        "bytes": tally.size,
        "subjects": None if tally.subjects is None else len(tally.subjects),
        "first_seq": first[0],
        "first_ts": format_ns(first[1]),
        "last_seq": last[0],
        "last_ts": format_ns(last[1]),
        "largest": tally.largest[0],
        "largest_seq": tally.largest[1],
    }


def _counted(report: ArchiveReport, tally: Tally, problems: list[Problem]) -> ArchiveReport:
    return replace(
        report,
        problems=tuple(problems),
        content=content_of(tally),
        complete=True,
        messages=tally.messages,
    )


def v2(report: ArchiveReport, tally: Tally) -> ArchiveReport:
    """Return the report with the counts, and with problems if they differ from state.json.

    state.json is written before the messages. Some may expire or be deleted meanwhile, so fewer messages are fine.
    """
    state, problems, found = report.state or {}, list(report.problems), tally.messages
    said = state.get("messages", 0)
    if found < said:
        message = f"{found} messages are in the archive, which says that it has {said}"
        problems.append(Problem("v2_count_low", "state.json", message, WARNING))
    elif said and found > said:
        message = f"{found} messages are in the archive, which says that it has {said}"
        problems.append(Problem("v2_count_high", "state.json", message, WARNING))
    elif said:
        problems += _same_count(state, tally)
    return _counted(report, tally, problems)


def _same_count(state: dict[str, Any], tally: Tally) -> list[Problem]:
    problems = []
    size = state.get("bytes", 0)
    in_memory = tally.plain + _MEMORY_RECORD * tally.messages
    if size and size not in (tally.size, in_memory):
        message = f"the messages have {tally.size} bytes, {size} were noted"
        problems.append(Problem("bytes_differ", "state.bytes", message, WARNING))
    first = tally.first[0] if tally.first else 0
    if first and first != state.get("first_seq"):
        message = f"the first message is {first}, {state.get('first_seq')} was noted"
        problems.append(Problem("state_differs", "state.first_seq", message, WARNING))
    return problems


def _may_have_grown(report: ArchiveReport) -> bool:
    """Return whether the newest message can be younger than the snapshot.

    Messages of a mirror keep the time of their origin.
    """
    newest, begin = (report.state or {}).get("last_ts"), report.snapshot_time
    return newest is None or begin is None or bool((report.config or {}).get("mirror")) or parse_ns(newest) >= begin


def v1(report: ArchiveReport, tally: Tally, index: StreamIndex | None) -> ArchiveReport:
    """Return the report with the counts, and with problems if they differ from the index.

    The index is written last. If the stream grew meanwhile, the index has messages that are in no block.
    """
    state, problems, found = report.state or {}, list(report.problems), tally.messages
    if index is None or not state:
        return _counted(report, tally, problems)
    last = tally.last[0] if tally.last else index.first_seq - 1
    grown = max(0, index.last_seq - max(last, index.first_seq - 1)) if _may_have_grown(report) else 0
    said = state["messages"]
    if found == said:
        problems += _same_count(state, tally)
    elif said - found <= grown and found < said:
        message = f"{found} messages are in the archive, {said} in its index; {grown} of these can be newer"
        problems.append(Problem("v1_count_low", "msgs/index.db", message, WARNING))
    else:
        message = f"{found} messages are in the archive, {said} in its index"
        problems.append(Problem("v1_messages_missing", "msgs/index.db", message, ERROR))
    return _counted(report, tally, problems)


def checksums(report: ArchiveReport, hashed: int, bad: list[int]) -> ArchiveReport:
    """Return the report with the result of the messages' own checksums. hashed: number of checked messages.

    If all checksums are wrong, this code probably does not know how the server made them. Then it reports nothing.
    """
    content = {**(report.content or {}), "checksums": hashed}
    if not bad or len(bad) == hashed:
        return replace(report, content=content)
    named = ", ".join(map(str, bad[:_NAMED])) + (" and more" if len(bad) > _NAMED else "")
    message = f"{count(len(bad), 'message')} {is_or_are(len(bad))} damaged, with a wrong checksum: {named}"
    problem = Problem("v1_checksum", "message blocks", message, WARNING)
    return replace(report, content=content, problems=(*report.problems, problem), damaged=tuple(sorted(bad)))
