# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The sentence at the end of a task: what was done, how much, how long it took, and what was left out.

Every sentence is short, however many streams there are and however long their names are.
"""

from __future__ import annotations

import textwrap
import typing as t

from ..._base.text import count, duration, listing, size
from ..._nats.model import Json
from ..._repository.results import RestoreResult

_NAMES = 3
_WIDTH = 48
_MOVED = ("transferred", "would_transfer", "would_salvage")


def cut(text: str) -> str:
    """The text, or its beginning if it is long."""
    return text if len(text) <= _WIDTH else f"{text[:_WIDTH]}..."


def names(of: t.Iterable[str]) -> str:
    """The first names of many."""
    return listing((cut(name) for name in of), _NAMES)


def stream_count(of: t.Sequence[str], noun: str = "stream") -> str:
    """Such as `stream ORDERS`, `5 streams (ORDERS, EVENTS, AUDIT and 2 more)`."""
    return f"{noun} {cut(of[0])}" if len(of) == 1 else f"{count(len(of), noun)} ({names(of)})"


def backup_sentence(
    streams: t.Sequence[Json], took: float, release_line: str = "", verbs: tuple[str, str] = ("Backed up", "back up")
) -> str:
    """Of streams that were backed up, as the module returns them. `verbs` can say another word for it."""
    moved = [one for one in streams if one["status"] in _MOVED]
    if not streams:
        return f"There is no stream to {verbs[1]}."
    if not moved:
        done = f"Nothing to {verbs[1]}."
    elif moved[0]["status"] == "transferred":
        noun = "new message" if all("new_messages" in one for one in moved) else "message"
        messages = count(sum({"new_messages": one.get("messages", 0), **one}["new_messages"] for one in moved), noun)
        if any(one.get("messages") and "new_messages" not in one for one in moved):
            # A server leaves out what it cannot read, and still counts it.
            messages += " (the server's count)"
        done = f"{verbs[0]} {_what(moved)}: {_bytes(moved)}, {messages} in {duration(took)}."
    else:
        done = f"Would {verbs[1]} {_what(moved)} with {_bytes(moved)} of messages."
    return f"{done}{_rest(streams, release_line)}"


def restore_sentence(results: t.Sequence[RestoreResult], took: float) -> str:
    """Of streams that were restored."""
    moved = [one for one in results if one.status.endswith(("create", "created", "replace", "replaced"))]
    finished = [one.stream for one in results if one.status.endswith(("finish", "finished"))]
    check = any(one.status.startswith("would_") for one in results)
    parts = []
    if moved:
        states = [one.backup_state if check else one.state for one in moved]
        amount = size(sum(state.bytes for state in states))
        messages = count(sum(state.messages for state in states), "message")
        about = stream_count([one.stream for one in moved])
        done = f"Would restore {about}: {amount}, {messages}" if check else f"Restored {about}: {amount}, {messages}"
        parts.append(f"{done}." if check else f"{done} in {duration(took)}.")
        replaced = sum("replace" in one.status for one in moved)
        if replaced:
            parts.append(f"{replaced:,} of them {'would replace' if check else 'replaced'} an existing stream.")
    merged = [one for one in results if one.status.endswith(("merge", "merged"))]
    if merged:
        parts.append(_merged(merged, check))
    if finished:
        parts.append(f"{'Would complete' if check else 'Completed'} {stream_count(finished)}.")
    if not parts:
        parts.append("Nothing to restore.")
    return " ".join(parts) + _rest([{"stream": r.stream, "status": r.status, "reason": r.reason} for r in results])


def _merged(results: t.Sequence[RestoreResult], check: bool) -> str:
    about, merges = stream_count([one.stream for one in results]), [one.merge or {} for one in results]
    returned, kept = (sum(one.get(key, 0) for one in merges) for key in ("returned", "kept"))
    text = f"{'Would merge' if check else 'Merged'} {about}: {count(returned, 'message')} back, {kept:,} kept."
    held = max(one.get("held_seconds", 0) for one in merges)
    return f"{text} Publishers were held for {'at most ' * (len(merges) > 1)}{duration(held)}." if held else text


def _what(streams: t.Sequence[Json]) -> str:
    return stream_count([one["stream"] for one in streams])


def _bytes(streams: t.Sequence[Json]) -> str:
    return size(sum(one["bytes"] for one in streams))


def _rest(streams: t.Sequence[Json], release_line: str = "") -> str:
    """How many streams did not change, and which ones were skipped, and why."""
    text = ""
    unchanged = [one["stream"] for one in streams if one["status"] == "unchanged"]
    if unchanged:
        alone = len(streams) == 1
        text += f" Stream {cut(unchanged[0])} is unchanged." if alone else f" {len(unchanged):,} unchanged."
    skipped = [one for one in streams if one["status"] == "skipped"]
    if skipped:
        reasons = {_why(one, release_line) for one in skipped}
        why = f" ({reasons.pop()})" if len(reasons) == 1 else ""
        text += f" {len(skipped):,} skipped: {names(one['stream'] for one in skipped)}{why}."
    return text


def _why(one: Json, release_line: str) -> str:
    """The reason in a few words. The warning of the stream has all of them."""
    if one.get("error") == "memory_stream_unsupported":
        return f"memory stream on {release_line}"
    return cut(str(one.get("reason") or "").partition(":")[0])


def drill_sentence(evidence: Json) -> str:
    """Of backups that were restored into a private server."""
    streams, summary = evidence["streams"], evidence["summary"]
    bad = [one["stream"] for one in streams if one["status"] != "identical"]
    amount = f"{size(summary['bytes'])}, {count(summary['messages'], 'message')} in {duration(summary['seconds'])}"
    text = f"Restored {count(len(streams), 'backup')} into a private server: {amount}."
    if bad:
        text += f" {len(bad):,} did not come back as backed up: {names(bad)}."
    else:
        text += " The stream is identical." if len(streams) == 1 else " All streams are identical."
    left = summary["left_out"]
    return f"{text} {count(left, 'backup')} left for another run." if left else text


def report_sentence(dest: str, verdict: str, *, changed: bool, check: bool) -> str:
    """Of the page about a repository."""
    done = ("Would write" if check else "Wrote") if changed else "No change in"
    return f"{done} {dest}. {textwrap.shorten(verdict, 160, placeholder='...')}"


def metrics_sentence(dest: str, accounts: int, *, changed: bool, check: bool) -> str:
    """Of figures about a repository."""
    done = ("Would write" if check else "Wrote") if changed else "No change in"
    return f"{done} {dest}, with the figures of {count(accounts, 'account')}."


def prune_sentence(removed: t.Sequence[str], kept: int, *, check: bool) -> str:
    """Of old sets."""
    if not removed:
        return f"No set to remove. {count(kept, 'set')} kept."
    return f"{'Would remove' if check else 'Removed'} {stream_count(removed, 'set')}. {count(kept, 'set')} kept."


def copy_sentence(values: Json, took: float, *, check: bool) -> str:
    """Of sets that were copied into an object store."""
    copied = [one["set"] for one in values["copied"]]
    if not copied:
        return f"Nothing to copy to {values['dest']}."
    done = f"{'Would copy' if check else 'Copied'} {stream_count(copied, 'set')} to {values['dest']}"
    hosts = sorted({host for one in values["accounts"] for host in one["waits_for"]})
    waits = f" The set appears there when {stream_count(hosts, 'host')} sent the other streams." if hosts else ""
    return f"{done}." if check else f"{done}: {_bytes(values['copied'])} in {duration(took)}.{waits}"


def fetch_sentence(values: Json, took: float, *, changed: bool, check: bool) -> str:
    """Of a set that was fetched from an object store."""
    several, names = len(values["sets"]) > 1, ", ".join(values["sets"])
    if not changed:
        return f"{f'Sets {names} are' if several else f'Set {names} is'} already in {values['path']}."
    sets = f"{'sets' if several else 'set'} {names}"
    done = f"{'Would fetch' if check else 'Fetched'} {sets}: {count(len(values['streams']), 'stream')}"
    return f"{done}." if check else f"{done}, {size(values['bytes'])} in {duration(took)}."


def merge_sentence(values: Json, took: float, *, check: bool) -> str:
    """Of backups that were merged."""
    streams = values["streams"]
    if all(one["status"] == "unchanged" for one in streams):
        return f"{count(len(streams), 'backup')} already in {values['dest']}."
    which = stream_count([one["stream"] for one in streams])
    done = f"{'Would merge' if check else 'Merged'} {which} into {values['dest']}"
    return f"{done}." if check else f"{done}: {size(sum(one['bytes'] for one in streams))} in {duration(took)}."


def sets_sentence(address: str, sets: t.Sequence[Json]) -> str:
    """Of sets in an object store that were not opened."""
    newest = max(sets, key=lambda one: str(one["finished_at"]))
    return f"{count(len(sets), 'set')} in {address}. The newest is {newest['set']}, {size(newest['bytes'])}."


def rekey_sentence(values: Json, took: float, *, check: bool) -> str:
    """Of copies that were encrypted again."""
    if not values["sets"]:
        return f"All copies in {values['path']} are already encrypted for these keys."
    done = f"{'Would encrypt' if check else 'Encrypted'} {stream_count(values['sets'], 'set')} again"
    if check:
        return f"{done}."
    left = " A copy or a fetch is at work, so the next run removes the old data." if values["old_data_left"] else ""
    done = f"{done}: {size(values['bytes'])} in {duration(took)}.{left}"
    return f"{done} What somebody copied before stays readable with the old keys."


def backups_sentence(path: str, backups: t.Sequence[Json], level: str) -> str:
    """Of backups that were listed or checked."""
    if not backups:
        return f"There is no backup in {path}."
    bad = [one["stream"] or one["path"] for one in backups if not one["valid"]]
    amount = f"{size(sum(one['archive_size'] for one in backups))}"
    messages = count(sum(one["messages"] for one in backups), "message")
    text = f"{count(len(backups), 'backup')} in {path}: {amount}, {messages}."
    if bad:
        return f"{text} {len(bad):,} damaged: {names(bad)}."
    return f"{text} Their content was not checked." if level == "none" else f"{text} No damage found ({level} check)."


def hold_sentence(streams: t.Sequence[Json]) -> str:
    """Of streams whose subjects were taken away until they are restored."""
    done = [one["stream"] for one in streams if one["status"] != "failed"]
    failed = [one["stream"] for one in streams if one["status"] == "failed"]
    verb = "Would hold" if any(one["status"] == "would_hold" for one in streams) else "Holding"
    parts = [f"{verb} {stream_count(done)}."] if done else []
    parts += [f"Could not hold {stream_count(failed)}."] if failed else []
    return " ".join(parts) or "No stream to hold."


def recover_sentence(streams: t.Sequence[Json], consumers: t.Sequence[Json], took: float) -> str:
    """Of recreated streams, and of consumers that were moved back to their positions."""

    def having(things: t.Sequence[Json], *statuses: str) -> list[str]:
        return [one["stream"] for one in things if one["status"] in statuses]

    check = bool(having(streams, "would_restore") or having(consumers, "would_move"))
    back = having(streams, "restored", "would_restore")
    freed, moved = having(streams, "released"), having(consumers, "moved", "would_move")
    parts = [f"{'restore' if check else 'restored'} {stream_count(back)}"] if back else []
    parts += [f"{'give' if check else 'gave'} {stream_count(freed)} the subjects back"] if freed else []
    if moved:
        parts.append(f"{'move' if check else 'moved'} {count(len(moved), 'consumer')} to the last known position")
    if not parts:
        return "No stream to restore."
    text = ", ".join(parts)
    done = f"Would {text}." if check else f"{text[0].upper()}{text[1:]} in {duration(took)}."
    left = having(streams, "behind", "other", "absent")
    return f"{done} {len(left):,} left alone: {names(left)}." if left else done
