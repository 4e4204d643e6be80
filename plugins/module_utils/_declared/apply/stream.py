# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Makes one stream as declared: a plan that changes nothing, then the requests."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import time
import typing as t

from ..._base.changes import tracker
from ..._base.notes import Note
from ..._base.text import count, listing
from ..._base.times import parse_ns
from ..._base.waiting import until
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, PermissionDeniedError, RequestTimeoutError, TooLargeError
from ..._nats.fields import STREAM_FIELDS
from ..._nats.listing import subject_pages
from ..._nats.metadata import SETTLING, has_note, with_note, with_notes, without_note
from ..._nats.model import Json, StoredMessage, StreamInfo
from ..._nats.normal import Change, changes, normal_stream
from ..._nats.search import last_before
from ..._nats.subjects import check_stream_name
from ..._nats.unfinished import with_own_subjects
from ..._repository.checks.backup import Backup
from ..._repository.checks.compare import by_states
from ..._repository.errors import VerificationError
from ..._repository.manifest import source_key
from ..._restore.live.claims import Claim, Release, unclaimed
from ..._restore.live.configuration import replicate_first
from ..._restore.live.fence import give_subjects_back
from ..._restore.live.marker import RestoreLock, marker_of
from ..._restore.live.reservation import end_reservation
from ..declaration import request, with_live_starts
from ..desired import Comparison, compare_stream
from ..limits import compared
from .consumer_checks import claims_after
from .model import UNKNOWN, Applied, Loss, Rules, StreamPlan, Unknown, require_consent
from .recreate import brings_back, check_recreation, check_removal, recreate, remove_stream, unfinished
from .replicas import MOVING, wait_for_stream
from .stream_checks import body, check_stream, refused, require_mirror_stays, require_whole

#: Seconds until every server of a cluster shows an update.
_SETTLED = 5.0
#: What a server does only to a stream that exists.
_SEALED = {"sealed": False}
#: A longer list of deleted sequences is not asked for. Then the count is a bound.
_MOST_DELETED = 2_000_000
#: So many messages are read at most to see how large they are, and so many at once.
_MOST_READ, _AT_ONCE = 512, 32
#: Each answer with the counts of subjects has at most 100,000.
_MOST_PAGES = 50
#: What a message takes beside its subject, headers and data: in a file, there with headers, and in memory.
_OVERHEAD, _HEADERS, _IN_MEMORY = 30, 4, 16


async def plan_stream(
    js: JetStream,
    name: str,
    declared: Json | None,
    rules: Rules,
    live: StreamInfo | Unknown | None = UNKNOWN,
    claims: t.Sequence[Claim] | None = None,
) -> StreamPlan:
    """Compare a stream with its declaration, and decide. Changes nothing.

    `declared`: from `parsed`, `None` if the stream is to be absent. `claims`: those of its consumers, if they
    change before it. Raises ApplyError, RestoreError or BackupError for what is refused.
    """
    check_stream_name(name)
    found = await js.find_stream(name) if isinstance(live, Unknown) else live
    if declared is None:
        gone = await check_removal(js, found, rules) if found else ()
        return StreamPlan(name, "delete" if found else "none", found, None, losses=gone)
    backup = await unfinished(js, name, rules.safety) if found is None or marker_of(found) else None
    if backup is not None and not (found is None and rules.force):
        return await _plan_return(js, name, declared, rules, backup)
    if found is None:
        seen = await _compared(js, name, declared, None, rules)
        await check_stream(js, seen.wanted, None, ())
        return StreamPlan(
            name, "create", None, seen.wanted, warnings=seen.replaced, resumes=backup.path if backup else ""
        )
    require_whole(found)
    own = with_own_subjects(found.config)
    if own is not None:
        found = dataclasses.replace(found, config=own)
    seen = await _compared(js, name, declared, found.config, rules)
    wanted, differing = seen.wanted, seen.changes
    if rules.complete:
        require_mirror_stays(found, wanted)
    warnings = [*seen.replaced, *_copied_again(found, wanted)]
    if own is not None:
        text = f"stream {name}: an interrupted run removed its subjects. This run restores them."
        warnings.append(Note("resumed", text, cause="subjects", stream=name))
    plan = StreamPlan(name, "update", found, wanted, differing, warnings=tuple(warnings))
    if not differing:
        return plan if own is not None or has_note(found.config, SETTLING) else dataclasses.replace(plan, action="none")
    await check_stream(js, wanted, found, differing)
    impossible = [one for one in differing if one.refusal(js.line)]
    if impossible:
        plan = await _plan_again(js, plan, found, wanted, impossible, rules)
    plan = dataclasses.replace(plan, losses=(*plan.losses, *await losses(js, found, wanted, differing, claims)))
    require_consent(f"stream {name}", plan.losses, rules)
    return plan


async def _compared(js: JetStream, name: str, declared: Json, live: Json | None, rules: Rules) -> Comparison:
    complete, bucket = rules.complete, rules.bucket
    return await compared(
        js, lambda limits: compare_stream(name, declared, live, js.line, limits, complete=complete, bucket=bucket)
    )


def _copied_again(live: StreamInfo, wanted: Json) -> t.Iterator[Note]:
    """Warn of a source that replaces another one of the same origin. The server takes it for a new one."""
    before, after = ({source_key(one): one for one in config.get("sources") or ()} for config in (live.config, wanted))
    ended = {one["name"] for key, one in before.items() if key not in after} if live.last_seq else set()
    for name in sorted(ended & {one["name"] for key, one in after.items() if key not in before}):
        text = f"stream {live.name}: changing source {name} can duplicate messages that were already sourced."
        text += " To skip them, set opt_start_seq on that source."
        yield Note("duplicates_possible", text, cause="source_changed", stream=live.name, origin=name)


async def _plan_return(js: JetStream, name: str, declared: Json, rules: Rules, backup: Backup) -> StreamPlan:
    """The plan for a stream that a killed run deleted, and did not restore or only in part."""
    if rules.recreate != "backup":
        text = f"an interrupted run deleted it and did not finish restoring it. Its safety backup is {backup.address}."
        remedy = "Set recreate: backup to restore it, or set force to create an empty stream instead."
        raise refused(name, f"{text} {remedy}", error="restore_unfinished")
    backup.require_valid()
    seen = await _compared(js, name, declared, backup.config, rules)
    await check_stream(js, seen.wanted, None, ())
    comes = await brings_back(js, backup.state, seen.wanted, seen.changes)
    text = f"stream {name}: an interrupted run deleted it. This run recreates it from safety backup {backup.address}."
    note = Note("resumed", text, cause="recreate", stream=name)
    return StreamPlan(name, "recreate", None, seen.wanted, seen.changes, (), (note,), backup.path, comes)


async def _plan_again(
    js: JetStream, plan: StreamPlan, live: StreamInfo, wanted: Json, impossible: t.Sequence[Change], rules: Rules
) -> StreamPlan:
    """The plan for changes that need a new stream. Raises ApplyError unless the rules allow that."""
    why = " ".join(one.refusal(js.line) for one in impossible)
    if rules.recreate != "backup":
        text = f"{why} Leave {listing(one.name for one in impossible)} unchanged, or set recreate: backup."
        remedy = "The stream is then backed up, deleted, and restored with the new configuration."
        raise refused(plan.name, f"{text} {remedy}", error="update_impossible")
    left = None if rules.force else await unfinished(js, plan.name, rules.safety)
    if left is not None and left.manifest and by_states(left.manifest, live).is_certain:
        text = f"another client created it after an earlier run had deleted it. Its old messages are in {left.address}."
        remedy = "Restore that safety backup with on_conflict: merge, or set force to continue without them."
        raise refused(plan.name, f"{text} {remedy}", error="restore_unfinished")
    held = live.state.messages
    comes = await brings_back(js, live.state, wanted, tuple(impossible))
    if live.last_seq:
        await check_recreation(js, live, wanted, plan.changes if comes else None, rules.safety)
    lost: tuple[Loss, ...] = ()
    if not comes and held:
        all_of = f"{count(held, 'message')} and {count(live.state.consumer_count, 'consumer')}"
        text = (
            f"mirror: {all_of} would be deleted. The new mirror starts empty and replicates what its origin still has"
        )
        lost = (Loss("mirror", held, exact=True, sentence=text),)
    return dataclasses.replace(plan, action="recreate", losses=lost, brings_back=comes)


async def carry_out_stream(js: JetStream, plan: StreamPlan, rules: Rules) -> Applied:
    """Carry out a plan. Raises if the stream is not as planned afterwards."""
    if plan.wanted is None:
        if plan.live is not None:
            return await remove_stream(js, plan.live, rules)
        await end_reservation(js, plan.name, only_disposable=True)
        return Applied(None)
    if plan.action == "none":
        return Applied(plan.live)
    if plan.action == "update" and plan.live is not None:
        async with RestoreLock(js, plan.name):
            return Applied(await _settled(js, await _update(js, plan.live, plan.wanted), rules))
    done = Applied(None)
    if plan.action == "recreate":
        done = await recreate(js, await _with_starts_of_now(js, plan, plan.wanted), rules)
        info = await js.stream_info(plan.name)
    else:
        info = await _create(js, plan, rules, {**body(js, request(plan.wanted)), **_SEALED})
        tracker.record()
    if _differ(js, info, plan.wanted):
        info = await _update(js, info, plan.wanted)
    if plan.action == "recreate" and js.clustered:
        await wait_for_stream(js, info, rules.wait_timeout)
    return dataclasses.replace(done, info=info)


async def _create(js: JetStream, plan: StreamPlan, rules: Rules, config: Json) -> StreamInfo:
    """Create a stream whose subjects a killed run may have left reserved."""
    if not plan.resumes and rules.recreate != "backup":
        try:
            return await js.create_stream(config)
        except ApiError as exc:
            if exc.error != "subject_overlap":
                raise
    await end_reservation(js, plan.name, only_disposable=not plan.resumes)
    return await js.create_stream(config)


async def _with_starts_of_now(js: JetStream, plan: StreamPlan, wanted: Json) -> StreamPlan:
    """The plan with the present starts of its sources. They move when the same run creates an origin again."""
    now = await js.find_stream(plan.name) if plan.live and plan.live.config.get("sources") else None
    if plan.live is None or now is None or _differ(js, now, normal_stream(plan.live.config, js.line)):
        return plan
    live = dataclasses.replace(plan.live, config={**plan.live.config, "sources": now.config["sources"]})
    return dataclasses.replace(plan, live=live, wanted=with_live_starts(wanted, normal_stream(now.config, js.line)))


async def _settled(js: JetStream, info: StreamInfo, rules: Rules) -> StreamInfo:
    """Wait for the effect of an update. The note stays until a run has seen it, so a second run waits too."""
    noted = has_note(info.config, SETTLING)
    if noted or (info.cluster or {}).get("desired"):
        await wait_for_stream(js, info, rules.wait_timeout, copies=noted)
    if not noted:
        return info
    return await js.update_stream(without_note((await js.stream_info(info.name)).config, SETTLING))


async def _update(js: JetStream, live: StreamInfo, wanted: Json) -> StreamInfo:
    """Update a stream that is still `live`. Raises ApplyError if somebody else changed it, VerificationError."""
    now, name = await js.find_stream(live.name), live.name
    if now is not None and with_own_subjects(now.config) is not None:
        await end_reservation(js, name)
        await give_subjects_back(js, now)
        now = await js.find_stream(name)
    if now is None or not now.is_same(live) or _differ(js, now, normal_stream(live.config, js.line)):
        text = "another client modified it during this run. Nothing was changed. Run this again."
        raise refused(name, text, error="changed_meanwhile")
    differing = _differ(js, now, wanted)
    if not differing:
        return now
    # What does not change is sent as the server has it. It compares a mirror's start time as text, for example.
    config = with_notes(request({**now.config, **{one.name: one.after for one in differing}}), now.config)
    if js.clustered and any(one.name in MOVING for one in differing):
        config = with_note(config, SETTLING)
    await replicate_first(js, now, config)
    try:
        info = await js.update_stream(body(js, config))
        tracker.record()
    except RequestTimeoutError:
        info = await js.stream_info(name)  # perhaps only the answer was lost
    if _differ(js, info, wanted):
        info = await until(lambda: js.stream_info(name), lambda one: not _differ(js, one, wanted), _SETTLED, pause=0.25)
    if left := [one.name for one in _differ(js, info, wanted)]:
        text = (
            f"stream {name}: the server accepted the update, but the stream still differs from the declaration in "
            f"{listing(left)}."
        )
        raise VerificationError(f"{text} Another client may be updating it. Run this again.", changed=True)
    return info


def _differ(js: JetStream, info: StreamInfo, wanted: Json) -> list[Change]:
    """The changes that a live stream needs to have a normal form."""
    now = normal_stream(info.config, js.line)
    return changes(now, with_live_starts(wanted, now), STREAM_FIELDS)


# ------------------------------------------------------------
# Counts the messages that a server would delete because of a new configuration. Reads a few messages at most.


async def losses(
    js: JetStream, live: StreamInfo, wanted: Json, changes: t.Iterable[Change], claims: t.Sequence[Claim] | None = None
) -> tuple[Loss, ...]:
    """What would go if the stream `live` got the configuration `wanted`, by field.

    `claims`: those of its consumers, if they change before. A user who may not read messages gets a bound.
    """
    changed = {change.name: change for change in changes}
    if not live.state.messages:
        return ()
    looking = _Looking(js, live, wanted)
    found: list[Loss | None] = []
    if changed.keys() & {"max_msgs", "discard"} and wanted["discard"] == "old":
        found.append(looking.by_number())
    if changed.keys() & {"max_bytes", "discard"} and wanted["discard"] == "old":
        found.append(await looking.by_size())
    for name, ask in (("max_msgs_per_subject", looking.by_subject), ("max_age", looking.by_age)):
        if name in changed and changed[name].can_lose:
            found.append(await ask())
    if "retention" in changed and wanted["retention"] != "limits" and live.config.get("retention") != "interest":
        found.append(await looking.by_interest(claims))
    return tuple(loss for loss in found if loss is not None and loss.messages > 0)


class _Looking:
    """One stream and the configuration that it is to get."""

    def __init__(self, js: JetStream, live: StreamInfo, wanted: Json) -> None:
        self._js, self._live, self._wanted = js, live, wanted
        state = live.state
        self._messages, self._bytes = state.messages, state.bytes
        self._first, self._last = state.first_seq, state.last_seq

    def _loss(self, field: str, messages: int, why: str, *, exact: bool = True) -> Loss:
        messages = min(messages, self._messages)
        about = "" if exact else "up to "
        return Loss(field, messages, exact, f"{field}: {about}{count(messages, 'message')} would be deleted ({why})")

    def by_number(self) -> Loss | None:
        """The oldest messages above `max_msgs`."""
        most = self._wanted["max_msgs"]
        return self._loss("max_msgs", self._messages - most, "oldest first") if most > 0 else None

    async def by_size(self) -> Loss | None:
        """The oldest messages above `max_bytes`. Their sizes are read if they are few."""
        over = self._bytes - self._wanted["max_bytes"]
        if self._wanted["max_bytes"] <= 0 or over <= 0:
            return None
        sequence, gone = self._first, 0
        try:
            while gone < _MOST_READ and sequence <= self._last:
                window = range(sequence, min(sequence + _AT_ONCE, self._last + 1))
                for message in await asyncio.gather(*(self._js.message(self._live.name, one) for one in window)):
                    if message is not None:
                        over, gone = over - self._size(message), gone + 1
                        if over <= 0:
                            return self._loss("max_bytes", gone, "oldest first")
                sequence = window.stop
        except (PermissionDeniedError, TooLargeError):
            gone, over = 0, self._bytes - self._wanted["max_bytes"]
        more = -(-over * self._messages // max(self._bytes, 1))
        about = min(gone + more, self._messages)
        text = f"max_bytes: about {count(about, 'message')} would be deleted (oldest first)"
        return Loss("max_bytes", about, exact=False, sentence=text)

    def _size(self, message: StoredMessage) -> int:
        headers = len(message.headers)
        size = len(message.subject.encode()) + headers + len(message.data)
        if self._live.config.get("storage") == "memory":
            return size + _IN_MEMORY
        return size + _OVERHEAD + (_HEADERS if headers else 0)

    async def by_subject(self) -> Loss | None:
        """The oldest messages of each subject above `max_msgs_per_subject`."""
        most, gone, pages, name = self._wanted["max_msgs_per_subject"], 0, 0, self._live.name
        why = "the oldest of each subject"
        with contextlib.suppress(TooLargeError):
            async for subjects in subject_pages(self._js, name, ">", f"stream {name}"):
                if pages == _MOST_PAGES:
                    break
                pages += 1
                gone += sum(max(0, number - most) for number in subjects.values() if isinstance(number, int))
            else:
                return self._loss("max_msgs_per_subject", gone, why)
        return self._loss("max_msgs_per_subject", self._messages, why, exact=False)

    async def by_age(self) -> Loss | None:
        """The messages older than `max_age`, by bisection over the sequences."""
        now = parse_ns(self._live.answered_at) if self._live.answered_at else time.time_ns()
        oldest = now - self._wanted["max_age"]
        try:
            last = await last_before(self._js, self._live, oldest, ">")
        except (PermissionDeniedError, TooLargeError):
            return self._loss("max_age", self._messages, "if older than the new limit", exact=False)
        messages, exact = await self._before(last + 1)
        return self._loss("max_age", messages, "older than the new limit", exact=exact)

    async def _before(self, sequence: int) -> tuple[int, bool]:
        """How many messages have a smaller sequence, and whether that is exact."""
        width = max(0, min(sequence, self._last + 1) - self._first)
        holes = self._last - self._first + 1 - self._messages
        if sequence > self._last:
            return self._messages, True
        if not holes or not width:
            return width, True
        if holes > _MOST_DELETED:
            return width, False
        try:
            deleted = (await self._js.stream_info(self._live.name, deleted=True)).state.deleted or []
        except TooLargeError:
            return width, False
        return width - sum(self._first <= one < sequence for one in deleted), True

    async def by_interest(self, claims: t.Sequence[Claim] | None) -> Loss | None:
        """What no consumer waits for. A work queue keeps the subjects that have no consumer."""
        live, queue = self._live, self._wanted["retention"] == "workqueue"
        if claims is None:
            consumers = (await self._js.consumers(live.name)).items if live.state.consumer_count else ()
            claims = await claims_after(self._js, live, (), consumers)
        if live.config.get("retention") == "workqueue":
            # All its jobs are open, and the restore keeps those that were given up.
            claims = [dataclasses.replace(one, start=1, maybe=1) for one in claims]
        if not claims and not queue:
            return self._loss("retention", self._messages, "no consumer interest", exact=False)
        # Until now, the stream itself keeps every message.
        filters = tuple(one for claim in claims for one in claim.filters) if queue else (">",)
        then = dataclasses.replace(live, config={**live.config, "retention": "interest"})
        found = (await unclaimed(self._js, then, [Release(Claim("", filters, 1, 1))], claims, only=queue)).get("")
        if found is None:
            return None
        # Servers drop some only later: those of subjects without a consumer, and before 2.15 those of a work queue.
        at_once = not queue and all(one.filters == (">",) for one in claims)
        return self._loss("retention", found.messages, "no consumer interest", exact=found.exact and at_once)
