# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Sets where a live sourcing stream continues when its origin gets a new identity.

It then starts again at `opt_start_seq`, also at each restart, until it has stored a message with the new identity.
No request changes what it has stored. So the start is set before the restore, and removed at the end of the run if that
is safe by then. Meanwhile, its metadata has the declared start, so that any run can finish the work.

Mirrors, and all streams before 2.15, continue after the last copied message.
"""

from __future__ import annotations

import functools
import json
import time
import typing as t

from ..._base.notes import Note
from ..._base.progress import meter
from ..._base.text import count, sequences
from ..._base.times import SECOND
from ..._base.waiting import until
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, PermissionDeniedError
from ..._nats.metadata import STARTS, has_note, without_note
from ..._nats.model import Json, StreamInfo, StreamState, is_queue
from ..._nats.subjects import filters_of
from ..._repository.manifest import name_hash, reported_sources, source_key
from ..model import Plan
from .followers import RECONNECT, SOME, UNSEEN, Follower, Owner, last_copied_live
from .sources import start_from, with_starts

_FIELDS = ("opt_start_seq", "opt_start_time")


def note_on_start(stream: str, api: str, origin: str, start: int) -> Note:
    """The warning about a source that keeps opt_start_seq."""
    return Note(
        "configuration_changed",
        f"stream {stream}{f' at {api}' if api else ''}: source {origin} needs opt_start_seq {start} to avoid "
        "duplicates. An application that creates the stream with the original configuration will fail (10058), and "
        "one that updates it can cause duplicates. Remove opt_start_seq once the stream has sourced a new message "
        f"from {origin}.",
        cause="declaration_fails",
        stream=stream,
        origin=origin,
    )


def needed_starts(plan: Plan | None, follower: Follower) -> dict[str, int]:
    """The starts without which a follower would copy messages of the restored stream again, by source key."""
    if plan is None:
        return {key: one.sequence + 1 for key, one in follower.copied.items() if _knows_origin(follower, key)}
    owners = {Owner.of(one.config).stream for one in plan.backup.consumers if one.in_archive}
    if is_queue(plan.config) and follower.info.name in owners:
        return {}  # it continues where its restored consumer stands
    reported, starts = reported_sources(follower.info), {}
    for source in follower.info.config.get("sources") or ():
        key = source_key(source)
        copied, now = follower.copied.get(key), reported.get(key, {})
        if copied is None or source.get("consumer") or not _knows_origin(follower, key):
            continue
        # Its server reports no position once it has met another origin than the stored one.
        stored = (
            name_hash(plan.existing.created) if copied.identity in ("", SOME) and plan.existing else copied.identity
        )
        if not (plan.created and now.get("seq") and stored == name_hash(plan.created)):
            starts[key] = copied.sequence + 1
    return starts


def _knows_origin(follower: Follower, key: str) -> bool:
    """Whether it has an identity for a source: from a message, or because it has been connected."""
    connected = int(reported_sources(follower.info).get(key, {}).get("active") or 0) >= 0
    return connected or bool(follower.copied[key].identity)


def note_on_update(stream: str, origin: str) -> Note:
    """The warning about a stream whose start an application has removed, together with its note."""
    text = (
        f"stream {stream}: another client updated it during this run, which removed opt_start_seq from source "
        f"{origin}. Messages of {origin} may be sourced twice. Compare their Nats-Stream-Source headers to find them."
    )
    return Note("duplicates_possible", text, cause="start_removed", stream=stream, origin=origin)


def notes_on_update(before: Json, now: Json) -> list[Note]:
    """`note_on_update` for each source with a temporary start, if that has gone since `before`."""
    keys = () if has_note(now, STARTS) else _declared(before)
    return [note_on_update(now["name"], one["name"]) for one in before.get("sources") or () if source_key(one) in keys]


async def skip_copied(
    js: JetStream, origin: str, followers: t.Iterable[Follower], plan: Plan | None = None
) -> list[Note]:
    """Make sourcing streams start after the last message that they copied. Returns warnings where that fails.

    Without the `plan` of a restore, the origin is created again, and the starts stay.
    """
    warnings = []
    for follower in followers if js.line.source_identity else ():
        name, config = follower.info.name, follower.info.config
        changed, changes = with_starts(config, starts := needed_starts(plan, follower))
        try:
            # Also without a change, the note shows later whether an application has updated the stream.
            if changes or (plan and starts):
                await _api(js, follower.api).update_stream(_noted(changed, config) if plan else changed)
        except UNSEEN as exc:
            if not (follower.api or isinstance(exc, (ApiError, PermissionDeniedError))):
                raise
            warnings.append(
                Note(
                    "duplicates_possible",
                    f"stream {name}: could not set opt_start_seq on source {origin} ({exc}). Restored messages will "
                    "be sourced twice.",
                    cause="source_update_refused",
                    stream=name,
                    origin=origin,
                    sequences=(1, follower.last),
                )
            )
        if not (follower.complete or (plan and (plan.created or follower.has_copied(plan.backup.up_to)))):
            warnings.append(
                Note(
                    "duplicates_possible",
                    f"stream {name}: cannot determine its position in source {origin} from the messages inspected. "
                    "Restored messages may be sourced twice.",
                    cause="source_position_unknown",
                    stream=name,
                    origin=origin,
                )
            )
    return warnings


async def continue_after_restore(
    js: JetStream, origin: StreamInfo, last: int, before: StreamState, followers: t.Sequence[Follower]
) -> list[Note]:
    """After `origin` was restored up to `last`: make streams that are ahead of it continue there, or warn.

    `before`: the state of the origin before the restore, empty if it did not exist.
    """
    warnings = []
    for follower in followers:
        went_back = functools.partial(Note, "origin_went_back", stream=follower.info.name, origin=origin.name)
        if follower.last <= last:
            # Before 2.15, only its messages say how far a stream has copied.
            had = before.last_seq
            if had > last and follower.may_be_further and not js.line_of(follower.info).source_identity:
                text = (
                    f"stream {follower.info.name}: source {origin.name} was rolled back from sequence {had} to "
                    f"{last}, and the source position cannot be determined. {follower.info.name} may miss new "
                    f"messages up to sequence {had}. Delete it, and restore it from the same backup."
                )
                warnings.append(went_back(text, cause="may_miss", sequences=(last + 1, had)))
            continue
        kind = "source" if follower.keys else "origin"
        held = count(before.messages, "message")
        counts = f"{held} before the restore, {origin.state.messages:,} after"
        ahead = (
            f"stream {follower.info.name} had copied its {kind} {origin.name} up to sequence {follower.last}, but "
            f"the restored {origin.name} ends at sequence {last} ({counts}). {origin.name} no longer has "
            f"{sequences([(last + 1, follower.last)])}."
        )
        if await _moved_to(js, origin, last, follower):
            cause, outcome = "continues", f"Sourcing resumes with new messages: opt_start_seq is now {last + 1}."
        else:
            cause = "will_miss"
            outcome = f"{follower.info.name} will miss new messages up to sequence {follower.last}. "
            if js.line_of(follower.info).rewinds(follower.info.config):
                outcome = (
                    f"This nats-server version rolls {follower.info.name} back to sequence {last} within seconds, and "
                    "damages it. Only a backup of the mirror can return the missing messages. "
                )
            elif not follower.keys:
                outcome += "It may have the only copy of the missing ones. To recover them, run the assess runbook. "
            outcome += (
                "To discard its newer messages, restore it from the same backup with on_conflict: replace, or delete "
                "and recreate it."
            )
        warnings.append(went_back(f"{ahead} {outcome}", cause=cause, sequences=(last + 1, follower.last)))
    return warnings


async def _moved_to(js: JetStream, origin: StreamInfo, last: int, follower: Follower) -> bool:
    """Make a sourcing stream continue after `last`. Returns false if its server would ignore that."""
    identity, api = name_hash(origin.created), _api(js, follower.api)
    known = {key: one for key, one in follower.copied.items() if one.identity and one.identity != identity}
    if not js.line_of(follower.info).source_identity or not known:
        return False
    try:
        info = await api.find_stream(follower.info.name)
        if info is None:
            return True
        config = start_from(info.config, {key for key, one in known.items() if one.sequence > last}, last + 1)
        if config is not None:
            await api.update_stream(_noted(config, info.config))
    except UNSEEN:
        return False
    return config is not None


def _api(js: JetStream, prefix: str) -> JetStream:
    return js.at(prefix) if prefix else js


def _noted(changed: Json, config: Json) -> Json:
    """`changed` with a note of the starts in which `config` differs."""
    starts = {
        source_key(old): {name: old[name] for name in _FIELDS if name in old}
        for old, new in zip(config["sources"], changed["sources"])
        if old != new
    }
    note = json.dumps({**starts, **_declared(config)})
    return {**changed, "metadata": {**(config.get("metadata") or {}), STARTS: note}}


def _declared(config: Json) -> dict[str, Json]:
    """The starts in the note, by source key. A note that somebody has changed counts as empty."""
    try:
        found = json.loads(config["metadata"][STARTS])
        return {key: {name: one[name] for name in _FIELDS if name in one} for key, one in found.items()}
    except (AttributeError, KeyError, RecursionError, TypeError, ValueError):
        return {}


async def release_starts(js: JetStream, prefix: str, name: str, timeout: float, origins: t.Iterable[str]) -> list[Note]:
    """Give the sources of a stream their declared starts back where that is safe, and warn about the others.

    Call it after its origins are restored. `prefix`: as in `Follower`. `origins`: those for which this run has set a
    start. Raises NatsError.
    """
    api, began = _api(js, prefix), time.monotonic()
    info = await api.find_stream(name)
    if info is None or not has_note(info.config, STARTS):
        return [note_on_update(name, origin) for origin in origins] if info else []
    declared, expected = _declared(info.config), set()
    for source in [one for one in info.config.get("sources") or () if source_key(one) in declared]:
        origin = await js.find_stream(source["name"])
        if origin is None:
            return []  # the run that restores it needs the note
        if await _will_know(js, api, info, source, origin):
            expected.add(source_key(source))

    async def look() -> tuple[StreamInfo, set[str]]:
        waited = (time.monotonic() - began) * SECOND
        now = await api.stream_info(name)
        # A position is reported only if it is stored for the origin that the stream was last connected to.
        reported = reported_sources(now).items()
        return now, {key for key, one in reported if one.get("seq") and 0 <= int(one.get("active") or 0) < waited}

    with meter.waiting(f"Waiting for the origin streams of {name}"):
        now, safe = await until(look, lambda found: expected <= found[1], min(timeout, RECONNECT), pause=0.25)
    sources, notes = [], []
    for source in now.config.get("sources") or ():
        key = source_key(source)
        if key in declared and key in safe:
            source = {field: value for field, value in source.items() if field not in _FIELDS} | declared[key]
        elif key in declared and source.get("opt_start_seq") != declared[key].get("opt_start_seq"):
            notes.append(note_on_start(name, prefix, source["name"], source.get("opt_start_seq")))
        sources.append(source)
    await api.update_stream({**without_note(now.config, STARTS), "sources": sources})
    return notes


async def _will_know(js: JetStream, api: JetStream, info: StreamInfo, source: Json, origin: StreamInfo) -> bool:
    """Whether a stream can have a stored position for this origin as soon as it is connected."""
    key, start = source_key(source), int(source.get("opt_start_seq") or 1)
    copied = (await last_copied_live(api, info, {key}))[0].get(key)
    if copied is not None and copied.identity in ("", SOME, name_hash(origin.created)):
        return True
    for subject in filters_of(source) if start <= origin.last_seq else ():
        if await js.message(origin.name, start, next_of=subject, payload=False):
            return True
    return False
