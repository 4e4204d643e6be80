# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judges a backup by restoring it on a third server, where a plain client reads it."""

from __future__ import annotations

from dataclasses import replace
from operator import attrgetter
from typing import TYPE_CHECKING

from .case import Fault
from .excuses import Warned, warnings_of
from .picture import SOURCE, Picture, as_stored, differences, filters_of, matches
from .system import System

if TYPE_CHECKING:
    from .twins import Twins

_ONE_SERVER = {"replicas": 1, "placement": {"tags": []}, "storage": "file"}
_FENCED_UNTIL = "7970"


class Inspector:
    def __init__(self, twins: Twins) -> None:
        self._twins, self._safety_backups, self._last_warnings = twins, [], []
        # The merge log tells a rehearsal from a recovery by the name of the server.
        self.system = System("inspecting", twins.case.version, 1, "rehearsal")

    async def restored(self, kind: str, stream: str, module: str, **options: object) -> Picture:
        """Raises the fault `kind` if the restore fails."""
        if not self.system.endpoint:
            await self.system.start()
        result = await self._twins.run(module, {**options, **_ONE_SERVER, **self.system.endpoint.connection()})
        self._last_warnings = warnings_of(result)
        self.system.forget()
        picture = await self.system.picture(stream)
        if result.get("failed") or not picture:
            raise Fault(kind, f"{stream} cannot be restored: {result['msg']}")
        await self.system.ask(f"STREAM.DELETE.{stream}")
        return picture

    async def from_set(self, kind: str, stream: str, path: str, name: str) -> Picture:
        options = {"path": path, "set": name, "streams": [stream], "result_file": "none"}
        return await self.restored(kind, stream, "jetstream_account_restore", **options)

    def expect_safety_backups(self, result: dict, before: dict[str, Picture], deleted: dict[str, Picture]) -> None:
        """A result names a safety backup for each stream that had messages when the module deleted it."""
        entries = [one for one in (*result.get("streams", ()), *result.get("steps", ())) if not one.get("consumer")]
        paths = {
            one["stream"]: one.get("backup") or one.get("saved") or (one.get("safety_backup") or {}).get("path")
            for one in entries
        }
        for name, last in deleted.items():
            if paths.get(name):
                self._safety_backups.append((paths[name], before[name], last))
            elif needed := _needed(before[name], last):
                raise Fault("safety_backup_missing", f"{name} was deleted with the messages {sorted(needed)}")

    async def check_safety_backups(self) -> None:
        while self._safety_backups:
            path, before, last = self._safety_backups.pop(0)
            name, kind = last.config["name"], "safety_backup_differs"
            # Without the fence, a schedule that is due would fire, and push other messages out.
            more = {"config": {"allow_msg_schedules": False}} if last.config.get("allow_msg_schedules") else {}
            found = await self.restored(kind, name, "jetstream_stream_restore", path=path, **more)
            done = _finished_jobs(last, found, self._last_warnings)
            needed = _needed(before, last) | _set_back(last, found)
            require_messages(kind, {seq: one for seq, one in needed.items() if seq not in done}, found)
            wanted = {"subjects": before.config.get("subjects"), "consumers": sorted(last.consumers)}
            if lines := differences("its", wanted, _unfenced(found)):
                raise Fault(kind, f"{name}: {'; '.join(lines)}")
            self._twins.outcomes.append("safety backups restored")


def require_messages(kind: str, wanted: dict, found: Picture) -> None:
    """The stream has at least these messages, with their sequences, times and headers."""
    sides = ({seq: as_stored(one) for seq, one in side.items() if seq in wanted} for side in (wanted, found.messages))
    if lines := differences("message", *sides):
        raise Fault(kind, f"{found.config['name']}: {'; '.join(lines[:6])}")


def _needed(before: Picture, last: Picture) -> dict:
    """Without what expires at once, and what it has copied during the run: its origin still has that."""
    return {
        seq: one
        for seq, one in last.messages.items()
        if not last.brief(one) and (seq <= before.last_seq or not (one.source[0] or "mirror" in last.config))
    }


def _set_back(last: Picture, found: Picture) -> dict:
    """The last copy from each origin that was rolled back, if its header names the sequence before the new start."""
    changed = {}
    for entry in last.config.get("sources") or ():
        copy = max(
            (one for one in last.messages.values() if one.source[0] == entry["name"]),
            default=None,
            key=attrgetter("seq"),
        )
        start = entry.get("opt_start_seq", 0)
        if copy and 0 < start <= copy.source[1] and copy.seq in found.messages:
            words = copy.header(SOURCE).split(" ")
            headers = {**dict(copy.headers), SOURCE: " ".join([words[0], str(start - 1), *words[2:]])}
            if found.messages[copy.seq].source[1] == start - 1:
                changed[copy.seq] = replace(copy, headers=tuple(headers.items()))
    return changed


def _finished_jobs(last: Picture, found: Picture, warnings: list[Warned]) -> set[int]:
    """A queue keeps finished jobs for a disconnected mirror. They go if a restore leaves out that mirror's consumer.

    The bound is what all readers had received, if each has as many unacknowledged messages as before.
    """
    named = any((one.code, one.cause) == ("consumer_missing", "owner_missing") for one in warnings)
    pending = [{name: info["num_ack_pending"] for name, info in one.consumers.items()} for one in (last, found)]
    if not (named and last.queue) or pending[0] != pending[1]:
        return set()
    readers = [(filters_of(one["config"]), one["delivered"]["stream_seq"]) for one in last.consumers.values()]
    return {
        seq
        for seq in last.messages.keys() - found.messages.keys()
        if seq <= min((end for filters, end in readers if matches(filters, last.messages[seq].subject)), default=0)
    }


def _unfenced(picture: Picture) -> dict:
    """Its subjects, and the consumers that no fence has paused."""
    names = [name for name, info in picture.consumers.items() if info["config"].get("pause_until", "") < _FENCED_UNTIL]
    return {"subjects": picture.config.get("subjects"), "consumers": sorted(names)}
