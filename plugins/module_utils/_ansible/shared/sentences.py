# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The sentence at the end of a task: what was done, how much, how long it took, and what was left out.

Every sentence is short, however many streams there are and however long their names are.
"""

from __future__ import annotations

import textwrap
import typing as t

from ..._base.notes import details
from ..._base.text import count, duration, is_or_are, listing, size
from ..._nats.model import Json
from ..._render.expiry import expiry_summary
from ..._render.resets import reset_summary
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
        return f"No streams to {verbs[1]}."
    if not moved:
        done = f"Nothing to {verbs[1]}."
    elif moved[0]["status"] == "transferred":
        noun = "new message" if all("new_messages" in one for one in moved) else "message"
        messages = count(sum({"new_messages": one.get("messages", 0), **one}["new_messages"] for one in moved), noun)
        if any(one.get("messages") and "new_messages" not in one for one in moved):
            # A server leaves out what it cannot read, and still counts it.
            messages += " (as reported by the server)"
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
        expired = sum(one.expiry.get("expired", 0) for one in moved) if check else 0
        messages = count(max(0, sum(state.messages for state in states) - expired), "message")
        about = stream_count([one.stream for one in moved])
        done = f"Would restore {about}: {amount}, {messages}" if check else f"Restored {about}: {amount}, {messages}"
        parts.append(f"{done}." if check else f"{done} in {duration(took)}.")
        replaced = sum("replace" in one.status for one in moved)
        if replaced:
            parts.append(f"{'Would replace' if check else 'Replaced'} {count(replaced, 'existing stream')}.")
    merged = [one for one in results if one.status.endswith(("merge", "merged"))]
    if merged:
        parts.append(_merged(merged, check))
    if finished:
        parts.append(f"{'Would complete' if check else 'Completed'} the restore of {stream_count(finished)}.")
    if consumers := [each for one in results for each in one.consumers_reset]:
        parts.append(reset_summary(consumers, check=check))
    if not parts:
        parts.append("Nothing to restore.")
    rest = _rest([{"stream": r.stream, "status": r.status, "reason": r.reason} for r in results])
    warnings = details(note for one in results for note in one.warnings)
    return " ".join(parts) + rest + expiry_summary({one.stream: one.expiry for one in results}, warnings)


def _merged(results: t.Sequence[RestoreResult], check: bool) -> str:
    about, merges = stream_count([one.stream for one in results]), [one.merge or {} for one in results]
    returned, kept = (sum(one.get(key, 0) for one in merges) for key in ("returned", "kept"))
    text = (
        f"{'Would merge' if check else 'Merged'} {about}: {count(returned, 'message')} restored, "
        f"{count(kept, 'live message')} kept."
    )
    held = max(one.get("held_seconds", 0) for one in merges)
    return f"{text} Publishers were blocked for {'at most ' * (len(merges) > 1)}{duration(held)}." if held else text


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
        text += (
            f" Stream {cut(unchanged[0])} is unchanged."
            if alone
            else f" {count(len(unchanged), 'stream')} {is_or_are(len(unchanged))} unchanged."
        )
    skipped = [one for one in streams if one["status"] == "skipped"]
    if skipped:
        reasons = {_why(one, release_line) for one in skipped}
        why = f" ({reasons.pop()})" if len(reasons) == 1 else ""
        text += f" Skipped {count(len(skipped), 'stream')}: {names(one['stream'] for one in skipped)}{why}."
    return text


def _why(one: Json, release_line: str) -> str:
    """The reason in a few words. The warning of the stream has all of them."""
    if one.get("error") == "memory_stream_unsupported":
        return f"memory stream on {release_line}"
    if one.get("error") == "restore_unfinished":
        return "unfinished restore"
    return cut(str(one.get("reason") or "").partition(":")[0])


def drill_sentence(evidence: Json) -> str:
    """Of backups that were restored into a private server."""
    streams, summary = evidence["streams"], evidence["summary"]
    bad = [one["stream"] for one in streams if one["status"] != "identical"]
    amount = f"{size(summary['bytes'])}, {count(summary['messages'], 'message')} in {duration(summary['seconds'])}"
    text = f"Restored {count(len(streams), 'backup')} to a temporary nats-server: {amount}."
    if bad:
        text += f" {count(len(bad), 'stream')} failed the drill: {names(bad)}."
    else:
        text += (
            " The stream is identical to its backup."
            if len(streams) == 1
            else " All streams are identical to their backups."
        )
    if skipped := evidence.get("skipped_sets"):
        text += f" The drill failed, because it had to skip {count(len(skipped), 'damaged newer backup set')}."
    left = summary["left_out"]
    return f"{text} Deferred {count(left, 'backup')} to a later run." if left else text


def report_sentence(dest: str, verdict: str, *, changed: bool, check: bool) -> str:
    """Of the page about a repository."""
    done = ("Would write" if check else "Wrote") if changed else "No changes to"
    return f"{done} {dest}. {textwrap.shorten(verdict, 160, placeholder='...')}"


def metrics_sentence(dest: str, accounts: int, *, changed: bool, check: bool) -> str:
    """Of figures about a repository."""
    done = ("Would write" if check else "Wrote") if changed else "No changes to"
    return f"{done} {dest} (metrics for {count(accounts, 'account')})."


def prune_sentence(removed: t.Sequence[str], kept: int, *, check: bool) -> str:
    """Of old sets."""
    if not removed:
        return f"Nothing to remove. Kept {count(kept, 'backup set')}."
    return (
        f"{'Would remove' if check else 'Removed'} {stream_count(removed, 'backup set')}. "
        f"{'Would keep' if check else 'Kept'} {count(kept, 'set')}."
    )


def copy_sentence(values: Json, took: float, *, records: bool = False, check: bool) -> str:
    """Of sets that were copied into an object store."""
    copied = [one["set"] for one in values["copied"]]
    if not copied:
        what = f"{'Would copy' if check else 'Copied'} new records" if records else "Nothing to copy"
        return f"{what} to {values['dest']}."
    done = f"{'Would copy' if check else 'Copied'} {stream_count(copied, 'backup set')} to {values['dest']}"
    hosts = sorted({host for one in values["accounts"] for host in one["waits_for"]})
    waits = (
        f" The set becomes visible once the remaining streams arrive from {stream_count(hosts, 'host')}."
        if hosts
        else ""
    )
    return f"{done}." if check else f"{done}: {_bytes(values['copied'])} in {duration(took)}.{waits}"


def fetch_sentence(values: Json, took: float, *, changed: bool, check: bool) -> str:
    """Of a set that was fetched from an object store."""
    several, names = len(values["sets"]) > 1, ", ".join(values["sets"])
    if not changed:
        return (
            f"Backup {'sets' if several else 'set'} {names} {'are' if several else 'is'} already in {values['path']}."
        )
    sets = f"backup {'sets' if several else 'set'} {names}"
    done = f"{'Would fetch' if check else 'Fetched'} {sets}: {count(len(values['streams']), 'stream')}"
    return f"{done}." if check else f"{done}, {size(values['bytes'])} in {duration(took)}."


def merge_sentence(values: Json, took: float, *, check: bool) -> str:
    """Of backups that were merged."""
    streams = values["streams"]
    if all(one["status"] == "unchanged" for one in streams):
        return f"{count(len(streams), 'backup')} {is_or_are(len(streams))} already consolidated in {values['dest']}."
    which = stream_count([one["stream"] for one in streams])
    done = f"{'Would consolidate' if check else 'Consolidated'} the backups of {which} into {values['dest']}"
    return f"{done}." if check else f"{done}: {size(sum(one['bytes'] for one in streams))} in {duration(took)}."


def sets_sentence(address: str, sets: t.Sequence[Json]) -> str:
    """Of sets in an object store that were not opened."""
    newest = max(sets, key=lambda one: str(one["finished_at"]))
    return (
        f"Found {count(len(sets), 'backup set')} in {address}. The newest is {newest['set']} ({size(newest['bytes'])})."
    )


def rekey_sentence(values: Json, took: float, *, check: bool) -> str:
    """Of copies that were encrypted again."""
    if not values["sets"]:
        return f"All backup sets in {values['path']} are already encrypted for these recipients."
    done = f"{'Would re-encrypt' if check else 'Re-encrypted'} {stream_count(values['sets'], 'backup set')}"
    if check:
        return f"{done}."
    left = " A copy or fetch is running, so the next run will remove the old data." if values["old_data_left"] else ""
    done = f"{done}: {size(values['bytes'])} in {duration(took)}.{left}"
    return f"{done} The old keys still decrypt any copies made earlier."


def backups_sentence(path: str, backups: t.Sequence[Json], level: str, suspects: t.Sequence[str] = ()) -> str:
    """Of backups that were listed or checked. `suspects`: the streams whose backups may be missing messages."""
    if not backups:
        return f"No backups found in {path}."
    bad = [one["stream"] or one["path"] for one in backups if not one["valid"]]
    amount = f"{size(sum(one['archive_size'] for one in backups))}"
    messages = count(sum(one["messages"] for one in backups), "message")
    text = f"Found {count(len(backups), 'backup')} in {path}: {amount}, {messages}."
    if bad:
        return f"{text} {count(len(bad), 'backup')} {is_or_are(len(bad))} damaged: {names(bad)}."
    if suspects:
        text += f" Backups of {names(list(dict.fromkeys(suspects)))} may be missing messages."
        return f"{text} The data was not verified." if level == "none" else text
    return (
        f"{text} The data was not verified." if level == "none" else f"{text} No damage found ({level} verification)."
    )


def hold_sentence(streams: t.Sequence[Json]) -> str:
    """Of streams whose subjects were taken away until they are restored."""
    done = [one["stream"] for one in streams if one["status"] != "failed"]
    failed = [one["stream"] for one in streams if one["status"] == "failed"]
    verb = "Would put" if any(one["status"] == "would_hold" for one in streams) else "Put"
    parts = [f"{verb} {stream_count(done)} on hold."] if done else []
    parts += [f"Could not put {stream_count(failed)} on hold."] if failed else []
    return " ".join(parts) or "No streams to put on hold."


def recover_sentence(streams: t.Sequence[Json], consumers: t.Sequence[Json], took: float) -> str:
    """Of recreated streams, and of consumers that were moved back to their positions."""

    def having(things: t.Sequence[Json], *statuses: str) -> list[str]:
        return [one["stream"] for one in things if one["status"] in statuses]

    check = bool(having(streams, "would_restore") or having(consumers, "would_move"))
    back = having(streams, "restored", "would_restore")
    freed, moved = having(streams, "released"), having(consumers, "moved", "would_move")
    parts = [f"{'restore' if check else 'restored'} {stream_count(back)}"] if back else []
    parts += [f"{'unblock' if check else 'unblocked'} publishers of {stream_count(freed)}"] if freed else []
    if moved:
        parts.append(f"{'move' if check else 'moved'} {count(len(moved), 'consumer')} to the last known position")
    if not parts:
        return "No streams to restore."
    text = ", ".join(parts)
    done = f"Would {text}." if check else f"{text[0].upper()}{text[1:]} in {duration(took)}."
    left = having(streams, "behind", "other", "absent")
    return f"{done} Left {count(len(left), 'stream')} unchanged: {names(left)}." if left else done
