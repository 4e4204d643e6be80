# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Gets the verdict on a live stream: asks the server for the messages that counts cannot replace."""

from __future__ import annotations

import asyncio
import bisect
import contextlib
import dataclasses
import typing as t

from .._base.threads import in_thread
from .._nats.api import JetStream
from .._nats.deleted import stream_and_deleted
from .._nats.errors import ConnectionLostError, NatsError
from .._nats.listing import AT_ONCE, subject_pages
from .._nats.model import ConsumerInfo, StreamInfo
from .._nats.search import around
from .._nats.session import Session
from .._nats.subjects import may_publish
from .._repository.checks.compare import state_of
from .._repository.checks.evidence import FindOverlap, Stored, is_urgent, is_worth_reading, restores_since
from .._repository.local import merge_log
from .._repository.manifest import Manifest
from .._snapshot.ranges import Ranges
from .._snapshot.states import Durable, State, time_ns
from .._snapshot.verdict import NEED_BACKUP, Counts, Evidence, Kind, Overlap, Question, Verdict, judge

if t.TYPE_CHECKING:
    from .._snapshot.v2.reader import Message


def logged_merges(session: Session, now: State, records: merge_log.Merges) -> merge_log.Merges:
    """The merges and restores that made the live stream."""
    return merge_log.in_effect(records, merge_log.target_of(session.js, session.account, now.stream), now)


def has_restarted(js: JetStream, before: State) -> bool | None:
    """`Evidence.restarted` for the state in a backup. In a cluster, only a user who may ping the servers can tell."""
    found, is_alone = js.servers.found.values(), not (js.clustered or js.linked)
    if before.server_id in (js.connection.info.get("server_id"), *(one.id for one in found)):
        return False if is_alone and before.server_id else None  # another replica can have taken over
    return True if before.server_id and (found or is_alone) else None


def _has_led_since(now: StreamInfo | Manifest, before: State) -> bool:
    """Whether a replicated stream has had one leader since an earlier state. Then no lost disk has affected it."""
    group = (now.cluster or {}) if isinstance(now, StreamInfo) else now.server
    return 0 < time_ns(group.get("leader_since")) < before.seen_ns


async def judge_live(
    session: Session,
    backup: Manifest,
    now: StreamInfo | Manifest,
    records: merge_log.Merges = (),
    *,
    consumers: t.Iterable[ConsumerInfo] | None = None,
    known: Kind | None = None,
    path: str = "",
    always: t.Collection[Question] = (Question.END,),
    for_purges: bool = True,
) -> Verdict:
    """Compare a live stream, or the backup that was just taken of it, with an earlier `backup`.

    `records`: the stream's merge log. `consumers`: the live ones. `known`: as in `Evidence`. `path`: the directory of
    `backup`, if it may be read.

    It asks the server if there are signs of a restore or a loss; without `for_purges`, a purge is no such sign.
    Otherwise it only does so for the questions in `always`.
    """
    before, state = state_of(backup), state_of(now)
    if consumers is not None:
        state = dataclasses.replace(state, durables={one.name: Durable.of(vars(one)) for one in consumers})
    restores = restores_since(before, merge_log.backup_id(backup), logged_merges(session, state, records))
    restarted = False if _has_led_since(now, before) else has_restarted(session.js, before)
    evidence = Evidence(state.read_ns, restores, known, restarted=restarted)
    verdict = judge(before, state, evidence)
    has_signs = verdict.replaced or (is_urgent(verdict, evidence) if for_purges else verdict.protects)
    stored = Stored.at(before, path) if path else None
    can_read = stored is not None and is_worth_reading(before, urgent=False)
    skipped = frozenset() if has_signs else NEED_BACKUP.difference(always if can_read else ())
    if not any(has_signs or one in always for one in verdict.wants - skipped):
        return verdict
    with contextlib.suppress(NatsError):  # a backup that is taken must still be committed
        found = await session.run(lambda js: with_answers(js, before, state, evidence, stored, skipped))
        return judge(before, state, found)
    return verdict


async def with_answers(
    js: JetStream,
    before: State,
    now: State,
    evidence: Evidence,
    stored: Stored | None,
    skipped: t.Iterable[Question] = (),
) -> Evidence:
    """The evidence with the answers that the verdict wants, where they can be had. Raises ConnectionLostError."""
    asked, evidence = set(skipped), _with_restart(js, before, evidence)
    while wanted := (verdict := judge(before, now, evidence)).wants - asked:
        asked.add(question := min(wanted, key=lambda one: one.value))
        try:
            if question not in NEED_BACKUP:
                found = await _overlap(js, before, now, counted=question is Question.COUNT)
                evidence = evidence._replace(overlap=found or evidence.overlap)
            elif stored and is_worth_reading(before, urgent=is_urgent(verdict, evidence)):
                if question is Question.KEYS:
                    evidence = await _with_keys(js, stored, now, evidence)
                else:
                    evidence = await _with_absent(js, stored, evidence, is_replaced=verdict.replaced)
        except ConnectionLostError:
            raise
        except NatsError:
            continue  # the verdict says what it lacks
    return evidence


def _with_restart(js: JetStream, before: State, evidence: Evidence) -> Evidence:
    """Only a restart counts: without a survey, a leafnode can pass for the stream's only server."""
    return evidence._replace(restarted=has_restarted(js, before) or evidence.restarted)


async def _overlap(js: JetStream, before: State, now: State, *, counted: bool) -> Overlap | None:
    name, ends = now.stream, (now.first_seq, now.last_seq)
    if not may_publish(js.permissions, f"{js.prefix}.STREAM.MSG.GET.{name}"):
        return None
    if not counted and now.created == before.created:
        message = await js.message(name, before.last_seq, payload=False)
        if message and time_ns(message.time) == before.last_ts:
            return Overlap(before.last_seq, before.last_ts, before.last_seq + 1)
    last, following = (
        (one.sequence, time_ns(one.time)) if one else None for one in await around(js, name, before.end_ns, *ends)
    )
    found = Overlap(*(last or (0, 0)), *(following or (now.last_seq + 1, 0)))
    if not counted:
        return found
    older = (await around(js, name, before.first_ts - 1, *ends)).before
    start = older.sequence + 1 if older else 1
    info, deleted = await stream_and_deleted(js, name)

    def present(first: int, stop: int) -> int:
        first = min(max(first, info.state.first_seq), stop)
        return stop - first - (bisect.bisect_left(deleted, stop) - bisect.bisect_left(deleted, first))

    gaps = info.last_seq - before.last_seq - present(found.next_seq, info.last_seq + 1)
    return found._replace(counts=Counts(present(start, found.next_seq), start, gaps))


async def _with_keys(js: JetStream, stored: Stored, now: State, evidence: Evidence) -> Evidence:
    subjects: set[int] = set()
    async for page in subject_pages(js, now.stream, ">", f"stream {now.stream}"):
        subjects.update(hash(one.encode("utf-8", "surrogateescape")) for one in page)
    # Keys expire while they are listed.
    at_ns = time_ns((await js.stream_info(now.stream)).server_now())
    keys = await in_thread(lambda _stop: stored.keys(now, subjects, at_ns))
    if keys and keys.vanished and not js.servers.found:
        await js.survey()  # a cluster check logs in without it
    return _with_restart(js, stored.state, evidence._replace(keys=keys))


async def _with_absent(js: JetStream, stored: Stored, evidence: Evidence, *, is_replaced: bool) -> Evidence:
    """Unless the stream was replaced, it asks only for the subjects after the overlap, which a rollback takes."""
    name, slots = stored.state.stream, asyncio.Semaphore(AT_ONCE)
    outlived: int | None = 0
    if not (is_replaced or evidence.restarted or evidence.overlap):
        return evidence
    held = Ranges.span(1, (evidence.overlap or stored.state).last_seq)
    if is_replaced or evidence.restarted:
        info, deleted = await stream_and_deleted(js, name)
        live = Ranges.span(info.state.first_seq, info.last_seq).without(Ranges.of(deleted))
        if is_replaced:
            held = live
        else:
            # The server returns no corrupt revision, but lists its sequence.
            outlived = await in_thread(lambda _stop: stored.outlived(live, evidence.at_ns))
    gone = await in_thread(lambda _stop: stored.absent_from(held, evidence.at_ns))
    if gone is None or outlived is None:
        return evidence

    async def times_of(subject: str, last: Message) -> list[int]:
        """Those of its first message, and of the later ones in which `last` can be after a merge has moved it."""
        times, sequence = list[int](), 1
        while not times or times[-1] < last.time_ns:
            async with slots:
                one = await js.message(name, sequence, next_of=subject, payload=False)
            if one is None or one.subject != subject:
                break
            times.append(time_ns(one.time))
            sequence = max(one.sequence + 1, last.sequence)
        return times

    times = await asyncio.gather(*(times_of(subject, own[-1]) for subject, own in gone.last.items()))
    absent = gone.compared(dict(zip(gone.last, times)))
    return evidence._replace(absent=absent._replace(reverted=max(absent.reverted, outlived)))


def live_overlap(session: Session) -> FindOverlap:
    """Searches the live streams. Call the result in a thread."""
    loop = asyncio.get_running_loop()

    async def search(js: JetStream, before: State) -> Overlap | None:
        return await _overlap(js, before, state_of(await js.stream_info(before.stream)), counted=True)

    def find(before: State) -> Overlap | None:
        with contextlib.suppress(NatsError):
            return asyncio.run_coroutine_threadsafe(session.run(lambda js: search(js, before)), loop).result()
        return None

    return find
