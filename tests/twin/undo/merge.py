# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs a merge in check mode and twice for real, and judges the messages of each stream."""

from __future__ import annotations

import time
from dataclasses import dataclass, replace

from ..case import Fault, line_of
from ..picture import Picture, as_stored, matches, message_differences, origins
from ..reasons import MERGE, Scene
from ..restore import pushed_out, stranded
from ..system import NotYet, until
from .work import Work

_MODULE = "jetstream_account_restore"
_PLANNED = ("history", "returned", "sequences", "kept", "removed", "replaced", "jobs_again", "renumbered")


async def merge_account(twins, backup, options):
    second = twins.second
    if not set(options.get("streams", backup.saved)) <= set(backup.saved) or not backup.saved:
        options = {key: value for key, value in options.items() if key != "streams"}
    if not backup.saved:
        await _go_on_unmerged(twins)
        return
    options = {"path": twins.host.source, "safety_path": twins.safety, "set": "latest", **options}
    options["on_conflict"] = "merge"
    unsettled, live = set(second.apart), await second.look()
    plan = _entries(await twins.module(_MODULE, options, check=True))
    await _require_untouched(second, live, unsettled, "check_mode")
    options["allow_data_loss"] = any(one.get("error") == "would_lose_messages" for one in plan.values())
    idle = second.pictures
    publisher = _publisher(twins, options.get("streams", backup.saved), idle)
    result = await twins.module(_MODULE, options, publisher=publisher)
    second.system.forget()
    for step in publisher.require_stored(await second.system.picture(publisher.stream)) if publisher else ():
        await twins.first.do(step)
    if result.get("error") == "nothing_selected" and not any(_selected(options, backup)):
        await _go_on_unmerged(twins)
        return
    second.restored_at = time.monotonic()
    entries = {name: one for name, one in _entries(result).items() if name in backup.saved}
    if set(entries) != set(options.get("streams", backup.saved)):
        raise Fault("merge_red", result["msg"])
    if bool(result.get("failed")) != any(one["status"] == "failed" for one in entries.values()):
        raise Fault("merge_untrue", result["msg"])
    seen = {name: second.history.pop(name) for name in list(second.history)}
    live = twins.traffic.with_early_writes(idle, await second.look())
    await twins.admit_recovery(MERGE, result, Scene(twins, backup, live, options))
    merges = {}
    for name, picture in backup.pictures.items():
        entry = entries.get(name, {"status": "skipped"})
        twins.log.append(f"    {name}: {entry.get('merge')}")
        early = len(live[name].messages) - len(idle[name].messages)
        seen[name] |= live[name].messages
        # A mirror that began again can take the returned end of its origin before its own turn.
        origin = picture.config.get("mirror", {}).get("name") if name in twins.reborn else None
        ends = entries.get(origin, {}).get("merge", {}).get("sequences") or [[0, 0]]
        moves = name in unsettled or ends[-1][1] > live[name].last_seq
        if twins.excuses.granted("copied_twice", name) or _counts_again(live[name], seen[name], entries):
            moves = True
            twins.parted.add(name)
        one = merges[name] = Merge(name, twins, entry, options, picture, live[name], seen[name], moves, early)
        twins.outcomes.append(f"merge: {entry.get('error') or entry['status']}")
        twins.outcomes += [f"history: {one.said['history']}"] if entry["status"] == "merged" else []
    twins.outcomes += [f"busy stream {entries[publisher.stream]['status']}"] if publisher else []
    behind = await _reconnect(twins, merges)
    for name, one in merges.items():
        one.judge(plan.get(name, {}))
    await _again(twins, options, merges)
    await _finish(twins, merges, behind)


def _publisher(twins, names, live):
    """Not for a sourcing stream that is behind: each twin would interleave copies and new messages differently."""
    behind = {name for name in twins.with_copies(twins.reborn) if origins(live[name].config)}
    publisher = twins.recovery_publisher(set(names) - behind, live)
    if publisher and line_of(twins.case.version) >= (2, 15):
        # Server bug `origin_gets_new_identity`: an update would remove the start that prevents duplicates.
        publisher.redeclares = not origins(live[publisher.stream].config)
    return publisher


def _entries(result):
    return {one["stream"]: one for one in result.get("streams", ())}


def _counts_again(live, seen, entries):
    """An interest stream only counts a copy that nobody waits for. Then server bug `source_position_lost`."""
    sources = live.config.get("sources", ())
    merged = any(entries.get(one["name"], {}).get("status") == "merged" for one in (live.config, *sources))
    return bool(sources) and merged and live.config["retention"] == "interest" and live.last_seq not in (0, *seen)


def _takes(options, subject):
    excluded = options.get("exclude_subjects")
    return matches(options.get("subjects", ()), subject) and not (excluded and matches(excluded, subject))


def _selected(options, backup):
    names = options.get("streams", backup.saved)
    return (_takes(options, one.subject) for name in names for one in backup.pictures[name].messages.values())


async def _go_on_unmerged(twins):
    """No backup has anything that was selected."""
    twins.loosen(twins.parted | {one["stream"] for one in twins.case.losses})
    await twins.renew(twins.with_copies(twins.reborn) - twins.reborn.keys())


async def _require_untouched(app, before, unsettled, kind):
    app.system.forget()
    for name, now in (await app.look()).items():
        lines = [] if name in unsettled else message_differences(before[name], now, as_stored)
        if lines or now.created != before[name].created or set(now.consumers) != set(before[name].consumers):
            raise Fault(kind, f"{name} has changed: {'; '.join(lines[:6])}")


async def _reconnect(twins, merges):
    """Returns the copies that cannot go on: a warning names them, or their origin began again and was not merged."""
    unmerged = {name for name, one in merges.items() if one.left and one.reborn}
    behind = stranded(twins) | (twins.with_copies(unmerged) - unmerged)
    behind |= {name for name, one in merges.items() if one.entry.get("error") == "stream_is_mirror"}
    twins.second.apart.clear()
    twins.second.set_apart(behind, twins.second.pictures)
    await twins.second.connect_copies()
    await twins.second.wait_for_timers(rest=False)
    return behind


async def _again(twins, options, merges):
    before = twins.second.pictures
    result = await twins.module(_MODULE, options)
    for name, entry in _entries(result).items():
        first = merges[name].entry
        wanted = (first["status"], first.get("error")) if merges[name].left else ("unchanged", None)
        if (entry["status"], entry.get("error")) != wanted and name not in twins.second.apart:
            raise Fault("second_run", f"{name} was {first['status']}, and is {entry['status']}: {entry.get('reason')}")
    moving = twins.second.apart | {name for name, one in merges.items() if one.unsettled}
    await _require_untouched(twins.second, before, moving, "second_run")


async def _finish(twins, merges, behind):
    """The workers take all that there is. After that, only a reason lets a stream differ from its twin."""
    first, second = twins.first, twins.second
    twins.parted |= second.apart
    excused = _excused(twins, merges)
    for name in (name for name, one in merges.items() if one.unsettled and name not in excused):

        async def copied(name=name):
            found = (await second.look())[name].last_seq
            return found >= first.pictures[name].last_seq or NotYet(f"It ends at {found}")

        await until(copied, "copy_cut_off", f"{name} copies the live messages of its merged origin")
    for one in merges.values():
        await Work(one).judge()
    twins.excuses.revoke("work_again")
    await twins.renew(behind)
    await twins.each(lambda app: app.rest(app.pictures))
    excused |= _excused(twins, merges)
    for name in merges:
        if name in excused and (
            message_differences(first.pictures[name], second.pictures[name]) or not twins.same_shape(name)
        ):
            twins.loosen([name])
    twins.compare()


def _excused(twins, merges):
    excused = twins.with_copies(twins.parted | {name for name, one in merges.items() if one.excuses})
    # While its copies waited, an origin that began again has dropped messages which they never get.
    dropped = {name for name, one in merges.items() if one.reborn and len(one.live.messages) < len(one.seen)}
    return excused | twins.with_copies(dropped) - dropped


@dataclass
class Merge:
    """One stream: in the `backup`, `live` before the merge, and `now`.

    `seen`: all that the live stream has ever had. `unsettled`: it is a copy that moves by itself.
    `early`: how many of the `live` messages came during the run. `late`: those after the merge, which `now` leaves out.
    """

    name: str
    twins: object
    entry: dict
    options: dict
    backup: Picture
    live: Picture
    seen: dict
    unsettled: bool
    early: int

    def __post_init__(self):
        pictures = self.twins.second.pictures
        self.now = self.twins.traffic.without_late_writes(pictures).get(self.name)
        self.said = self.entry.get("merge") or {}
        self.reborn = self.name in self.twins.reborn
        self.left = self.entry["status"] in ("failed", "skipped")
        self.offset = self.said.get("renumbered", {}).get("offset", 0)
        if not self.now:
            raise self.fault("merge_lost", "it does not exist")
        self.late = {seq: one for seq, one in pictures[self.name].messages.items() if seq not in self.now.messages}
        self.kept = {self.moved(seq): replace(one, seq=self.moved(seq)) for seq, one in self.live.messages.items()}
        copying = self.unsettled and self.entry["status"] == "unchanged"
        self.returned = {
            seq: one
            for seq, one in self.backup.messages.items()
            if self.now.messages.get(seq) == one != self.kept.get(seq) and not (copying and seq > self.live.last_seq)
        }

    def moved(self, seq):
        return seq + self.offset if seq >= self.said.get("renumbered", {}).get("first_seq", 0) else seq

    def fault(self, kind, text):
        return Fault(kind, f"{self.name} is {self.entry['status']}, with {self.said}: {text}")

    @property
    def excuses(self):
        """Whether the result gives a reason why it is not as if nothing had happened."""
        part = "subjects" in self.options or "exclude_subjects" in self.options
        elsewhere = self.reborn and self.now.last_seq + len(self.late) != self.twins.first.pictures[self.name].last_seq
        elsewhere = elsewhere and (
            self.entry["status"] != "merged" or self.offset != self.backup.last_seq or "first_seq" in self.live.config
        )
        # A full twin has pushed messages out right before a rollup made room.
        config, twin = self.live.config, self.twins.first.pictures[self.name]
        roomier = config.get("allow_rollup_hdrs") and max(config["max_msgs"], config["max_bytes"]) > 0
        roomier = roomier and any(seq < min(twin.messages, default=twin.last_seq + 1) for seq in self.returned)
        # Nothing shows what a message has pushed out, once it is gone itself.
        later = {seq: one for seq, one in self.seen.items() if self.reborn or seq > self.backup.last_seq}
        gone = [replace(one, seq=self.now.last_seq + 1) for seq, one in later.items() if seq not in self.live.messages]
        crowd = [*self.now.messages.values(), *gone]
        forgotten = gone and any(pushed_out(one, crowd, self.now) for one in self.returned.values())
        # A queue with other jobs has other room, and its workers give up others.
        return (
            self.left
            or part
            or elsewhere
            or roomier
            or forgotten
            or self.said["removed"]
            or (self.live.queue and (self.reborn or self.said["jobs_again"]))
        )

    def judge(self, plan):
        self.twins.require_fields(self.name, self.live.config, self.now.config)
        self.twins.require_consumers(self.name, self.live, self.now)
        wanted, found = self.live.consumers, self.now.consumers
        self._judge_live()
        if self.left:
            self._judge_refusal()
            return
        self._judge_plan(plan)
        self._judge_numbers()
        self._judge_missing()
        lost = set(self.backup.consumers) - set(self.live.consumers) if self.reborn else set()
        # In a work queue, another consumer may have taken over its subjects.
        if lost - set(found) and not (self.live.config["retention"] == "workqueue" and wanted):
            raise self.fault("consumers_differ", f"it lacks {sorted(lost - set(found))}")
        if set(found) - set(wanted) - set(self.entry.get("consumers_created") or ()):
            raise self.fault("merge_untrue", f"it has the consumers {sorted(found)}")
        if set(found) != set(wanted) and not self.reborn:
            self.twins.parted.add(self.name)

    def _judge_live(self):
        """No live message is lost or changed, and no message is invented."""
        now, end = self.now.messages, self.live.last_seq + self.offset
        gone = [one for seq, one in self.kept.items() if now.get(seq) != one]
        counted = self.said.get("removed") or self.said.get("replaced") or self.unsettled
        if gone := [one for one in gone if not (counted and pushed_out(one, now.values(), self.now))]:
            raise self.fault("merge_lost", f"it lacks the live messages {gone[:6]}")
        others = [one for seq, one in now.items() if seq not in self.kept and seq not in self.returned]
        # A copy that began again also takes what returns into its origin.
        copies = self.unsettled or (self.reborn and origins(self.live.config))
        if others := [one for one in others if not (copies and one.seq > end)]:
            raise self.fault("merge_invented", f"neither the backup nor the stream had {others[:6]}")
        if self.now.last_seq < end:
            raise self.fault("merge_lost", f"it gives out the sequences after {self.now.last_seq} again")
        own = [seq for seq, one in self.kept.items() if one != self.backup.messages.get(seq)]
        if self.reborn and own and self.returned and min(own) < max(self.returned) and "mirror" not in self.live.config:
            raise self.fault("merge_order", f"the live message {min(own)} is before {max(self.returned)} of the backup")

    def _judge_refusal(self):
        error, config = self.entry.get("error"), self.live.config
        reason = {
            None: True,
            "stream_sealed": config["sealed"],
            # Server bug `refused_consumer_stays`. Before 2.15, it looks like one that starts.
            "consumers_missing": self.twins.case.servers > 1 and self.twins.second.system.has_refused(self.name),
            "stream_is_mirror": "mirror" in config and self.name in self.twins.with_copies(self.twins.reborn),
        }
        if not reason.get(error):
            raise self.fault("merge_red", self.entry.get("reason") or self.entry)
        if self.now.created != self.live.created or self.returned:
            raise self.fault("changed_without_consent", "it is not the stream that was there")

    def _judge_plan(self, plan):
        refused, pictures = plan.get("error") == "would_lose_messages", self.twins.second.pictures
        # A sourcing stream that is rewritten with exactly its live messages loses nothing to its limits.
        only_rewritten = self.live.config.get("sources") and self.now.messages == self.live.messages and not refused
        limited = self.said["removed"] and not only_rewritten
        needs = limited or any(pictures[entry["name"]].queue for entry in origins(self.live.config))
        if self.unsettled:
            return
        if (refused and not needs) or (needs and self.entry["status"] == "merged" and not refused):
            raise self.fault("merge_consent", f"without consent it is {plan.get('status')}: {plan.get('reason')}")
        planned = plan.get("merge")
        said = self._said_without_traffic(planned) if planned and self.early else self.said
        if not refused and (not planned or any(planned.get(key) != said.get(key) for key in _PLANNED)):
            raise self.fault("check_mode", f"the plan was {planned or plan}")

    def _said_without_traffic(self, planned):
        """New messages are kept too. In a stream that began again, they also show that, and are renumbered."""
        outdated = {key: planned.get(key) for key in ("history", "renumbered") if self.reborn}
        return {**self.said, **outdated, "kept": len(self.kept) - self.early}

    def _judge_numbers(self):
        said, named = self.said, self.entry.get("warning_kinds", ())
        listed = [seq for first, last in said["sequences"] for seq in range(first, last + 1)]
        found = (sorted(self.returned), len(self.returned), len(self.kept))
        # Only a stream that is rewritten gets a fence. Any other was counted at some time of the run.
        uncounted = range(1 if self.entry["status"] == "merged" else self.early + 1)
        if not (self.unsettled or any((listed, said["returned"], said["kept"] + more) == found for more in uncounted)):
            raise self.fault("merge_untrue", f"{found[0]} have returned to {found[2]} live messages")
        if said["history"] != "same" and not self.reborn:
            raise self.fault("merge_untrue", "it is the same stream")
        if self.returned and (self.entry["status"] != "merged" or "deleted_messages_back" not in named):
            raise self.fault("merge_untrue", f"it does not say that {sorted(self.returned)} are back")
        if unwanted := [one for one in self.returned.values() if not _takes(self.options, one.subject)]:
            raise self.fault("merge_invented", f"the options leave out {unwanted[:6]}")

    def _judge_missing(self):
        """Each message of the backup that stays out has a reason of its own, and the result counts it."""
        now, work = self.now.messages, Work(self)
        missing = [one for seq, one in self.backup.messages.items() if now.get(seq) != one]
        missing = [one for one in missing if _takes(self.options, one.subject) and work.waits_for(one)]
        # Every live message of a new life is later than the backup, also if nothing has moved it.
        shift = self.backup.last_seq if self.reborn and self.entry["status"] != "merged" else 0
        later = [replace(one, seq=seq + self.offset + shift) for seq, one in self.seen.items()]
        later += [replace(one, seq=seq + shift) for seq, one in now.items()]
        later = list({one.seq: one for one in (*missing, *later)}.values())
        copies = {_copy_of(one) for one in self.kept.values()} - {None}
        for one in missing:
            # The limits may have no place because of older live messages.
            crowd = [replace(_without_rollup(other), seq=one.seq + 1) for other in now.values()]
            full = (self.said["removed"] or self.said["replaced"]) and pushed_out(
                one, crowd + [one for one in later if one.header("Nats-Rollup")], self.now
            )
            if not (full or pushed_out(one, later, self.now) or _copy_of(one) in copies):
                raise self.fault("merge_lost", f"it lacks {one} of the backup")
        if len(missing) > sum(self.said["removed"].values()) + self.said["replaced"] and not self.unsettled:
            raise self.fault("merge_untrue", f"it does not count {missing[:6]}, which stay out")


def _without_rollup(message):
    """Of the same size, but it removes nothing."""
    return replace(message, headers=tuple((name.replace("Rollup", "rollup"), value) for name, value in message.headers))


def _copy_of(message):
    mark = message.header("Nats-Stream-Source")
    return (*mark.split(" ")[:2], message.data) if mark else None
