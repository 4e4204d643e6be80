# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs a restore twice, judges each stream's result, and prepares the twins for what follows."""

from __future__ import annotations

import time
from dataclasses import dataclass, field, replace

from .case import Fault
from .excuses import warnings_of
from .picture import Picture, as_stored, declared, message_differences, origins
from .reasons import RESTORE, Scene

RESTORED, KEPT, LEFT = "restored", "kept", "left"


async def restore(twins, moment, on_conflict, **which):
    """Restore the second twin to `moment`. `which`: the options that name it.

    If the run leaves a conflict, the operator replaces that stream. So the application goes on with all of them.
    """
    options = {"path": twins.host.source, "safety_path": twins.safety, "on_conflict": on_conflict, **which}
    verdicts = await _run(twins, moment, options, {})
    if left := [name for name, one in verdicts.items() if one.in_conflict]:
        chosen = sorted(twins.with_copies(left) & moment.saved.keys())
        verdicts = await _run(twins, moment, {**options, "on_conflict": "replace", "streams": chosen}, verdicts)
    await _catch_up(twins, verdicts)


async def _run(twins, moment, options, earlier):
    """Returns a verdict for each stream. Those that `options` do not select keep their `earlier` one."""
    second = twins.second
    live = await second.look()
    publisher = _publisher(twins, moment, options)
    result = await twins.module("jetstream_account_restore", options, publisher=publisher)
    second.restored_at = time.monotonic()
    entries = _entries(result, moment, options.get("streams", moment.pictures))
    second.system.forget()
    history = {name: dict(second.history[name]) for name in moment.pictures}
    live = twins.traffic.with_early_writes(live, await second.look())
    second.apart.clear()
    second.set_apart({name for name, entry in entries.items() if _fate(entry) == LEFT}, moment.pictures)
    await second.connect_copies()
    await second.wait_for_timers(rest=False)
    await twins.admit_recovery(RESTORE, result, Scene(twins, moment, live, options))

    verdicts, pictures = dict(earlier), twins.traffic.without_late_writes(second.pictures)
    for name, entry in entries.items():
        now, restored = pictures.get(name), name in earlier and _fate(earlier[name].entry) == RESTORED
        verdicts[name] = Verdict(
            name, twins, entry, options["on_conflict"], moment, live, now, history[name], result, restored
        )
    if publisher:
        busy = verdicts[publisher.stream]
        busy.published = publisher.require_stored(second.pictures.get(busy.name), replaced=True)
        twins.outcomes.append(f"busy stream {busy.entry['status']}")
    flowed = _flowed(verdicts, history)
    for name in entries:
        if not verdicts[name].judge(copies=name in flowed) or name in flowed:
            twins.loose.add(name)
        elif _fate(entries[name]) == RESTORED and not twins.excuses.granted("jobs_stay", name):
            twins.loose.discard(name)
    second.set_apart(stranded(twins), moment.pictures)
    await _again(twins, options, verdicts, flowed)
    return verdicts


def _publisher(twins, moment, options):
    saved = [one.pictures for one in (moment.earlier, moment, moment.later) if one]
    publisher = twins.recovery_publisher(options.get("streams", moment.saved), *saved)
    live = publisher and twins.second.pictures.get(publisher.stream)
    if live and not live.last_seq and options["on_conflict"] == "replace_empty":
        # An earlier message would always make it a plain conflict.
        publisher.starts_at = ("STREAM.UPDATE", "STREAM.DELETE")[twins.case.traffic % 2]
    return publisher


def stranded(twins):
    """The copies that are beyond the end of an origin, as a warning says and the judge has seen."""
    return {name for name in twins.second.pictures if twins.excuses.granted("copy_misses", name)}


def _fate(entry):
    return {"created": RESTORED, "replaced": RESTORED, "unchanged": KEPT, "finished": KEPT}.get(entry["status"], LEFT)


def _entries(result, moment, names):
    entries = {one["stream"]: one for one in result.get("streams", ()) if one["stream"] in moment.pictures}
    red = [one for one in entries.values() if one["status"] == "failed"]
    if any(one.get("error") != "stream_exists" for one in red) or (result.get("failed") and not red and moment.saved):
        raise Fault("restore_red", result["msg"])
    if red and not result.get("failed"):
        raise Fault("restore_untrue", "the run is green although a stream failed")
    for name in names:
        if name in moment.saved and name not in entries:
            raise Fault("restore_untrue", f"the result does not name {name}")
        entries.setdefault(name, {"status": "skipped"})
    return entries


def _ancestors(name, pictures):
    direct = {entry["name"] for entry in origins(pictures[name].config)}
    return direct.union(*(_ancestors(origin, pictures) for origin in direct))


def _flowed(verdicts, history):
    """Copies that go on by themselves, because an origin has another past than they have.

    What they get depends on the order in which servers reconnect, so the first twin cannot play it.
    """
    found = set()
    for name, verdict in verdicts.items():
        for origin in map(verdicts.get, _ancestors(name, verdict.moment.pictures)):
            went_on = origin.live and origin.live.last_seq != origin.wanted.last_seq
            went_on = went_on or max(history[origin.name], default=0) > origin.wanted.last_seq
            if (
                verdict.copies_again
                or origin.uncertain
                or _fate(origin.entry) == LEFT
                or (went_on and origin.continues != verdict.continues)
            ):
                found |= {name, origin.name} if origin.wanted.queue else {name}
    return found


@dataclass
class Verdict:
    """One stream: what the result says of it, and what the second twin had before and has `now`.

    `restored`: by an earlier run. `published`: the steps of the application during the run, whose messages it has.
    """

    name: str
    twins: object
    entry: dict
    on_conflict: str
    moment: object
    before: dict
    now: Picture | None
    history: dict
    result: dict
    restored: bool
    published: list = field(default_factory=list)

    @property
    def wanted(self):
        return self.moment.pictures[self.name]

    @property
    def live(self):
        return self.before.get(self.name)

    @property
    def named(self):
        return {one.code for one in warnings_of(self.result) if one.stream == self.name}

    @property
    def in_conflict(self):
        return self.name in self.moment.saved and _fate(self.entry) == LEFT

    @property
    def between(self):
        """Whether the result says, with reason, that the moment lies between two backups."""
        return any(one.warning.code == "moment_between" for one in self.twins.excuses.granted("work_again", self.name))

    @property
    def continues(self):
        """Whether it is still the stream that the application went on with."""
        kept = _fate(self.entry) == KEPT or self.name not in self.moment.saved
        return bool(kept and self.live and self.live.created == self.wanted.created and not self.restored)

    @property
    def filling(self):
        """Whether it is a copy that was created again. That fills itself, also during the runs."""
        return bool(self.live and origins(self.live.config)) and self.live.created != self.wanted.created

    @property
    def uncertain(self):
        """Whether the backups cannot know the moment, and it may differ from the increment before."""
        return bool(self.moment.earlier) and not self.moment.earlier.pictures[self.name].same(self.wanted)

    @property
    def copies_again(self):
        return bool(self.twins.excuses.granted("copied_twice", self.name))

    def fault(self, kind, text):
        return Fault(kind, f"{self.name} is {self.entry['status']}, with the warnings {sorted(self.named)}: {text}")

    def judge(self, *, copies):
        """Raise what is wrong. Return whether the stream has to equal its twin from now on."""
        fate, status, live = _fate(self.entry), self.entry["status"], self.live
        if self.name not in self.moment.saved:
            return True
        may_replace = self.on_conflict == "replace" or (
            self.on_conflict == "replace_empty" and live and not live.last_seq
        )
        if (status == "created") != (live is None) or (status == "replaced" and not may_replace):
            raise self.fault("restore_untrue", f"on_conflict is {self.on_conflict}")
        if fate == LEFT and (
            (may_replace and not (self.filling and self.on_conflict != "replace"))
            or (status == "skipped") != (self.on_conflict == "skip")
        ):
            raise self.fault("restore_untrue", f"on_conflict is {self.on_conflict}")
        if fate != KEPT and not self._touched():
            raise self.fault("false_conflict", "nothing has happened to it")
        if fate == RESTORED:
            return self._judge_restored(copies)
        if not self.now or self.now.created != live.created:
            raise self.fault("changed_without_consent", "it is not the stream that was there")
        self.twins.require_fields(self.name, live.config, self.now.config)
        if not origins(live.config) and not live.queue and (lines := message_differences(live, self.now, as_stored)):
            raise self.fault("changed_without_consent", lines)
        return fate == KEPT and self._judge_kept()

    def _touched(self):
        moments = [one for one in (self.moment.earlier, self.moment, self.moment.later) if one]
        return any(
            name not in self.before or name in one.ticked or not one.pictures[name].same(self.before[name])
            for name in (self.name, *_ancestors(self.name, self.moment.pictures))
            for one in moments
        )

    def _judge_restored(self, copies):
        wanted, now = self.wanted, self.now
        if not now:
            raise self.fault("restore_untrue", "it does not exist")
        if self._skipped_to_origin():
            replace(self, now=replace(now, last_seq=wanted.last_seq))._judge_restored(copies)
            return False
        lines = message_differences(wanted, now, as_stored)
        if self.uncertain or self.between:
            return self._judge_between(copies) and not lines
        if copies:
            self._require(wanted.messages, "messages_lost")
            self._require_new_copies()
        elif lines:
            raise self.fault("messages_differ", "; ".join(lines[:6]))
        self._require_shape(wanted)
        return True

    def _require_new_copies(self):
        """What it had copied before the backup, and removed, must not come back."""
        had = {(one.source, one.data) for seq, one in self.history.items() if seq <= self.wanted.last_seq and one.data}
        for one in self.now.messages.values() if self.name not in self.twins.reborn else ():
            origin, seq = one.source
            if origin and one.seq > self.wanted.last_seq and (one.source, one.data) in had:
                self.twins.excuses.require("copied_twice", self.name, [seq], f"{self.name} has {one}", origin=origin)

    def _skipped_to_origin(self):
        """Server bug `mirror_skips_on_connect`."""
        origin = self.moment.pictures.get(self.wanted.config.get("mirror", {}).get("name"))
        return bool(origin) and self.wanted.last_seq < self.now.last_seq < min(
            origin.messages, default=origin.last_seq + 1
        )

    def _judge_between(self, copies):
        wanted, now = self.wanted, self.now
        earlier, later = (one.pictures[self.name] for one in (self.moment.earlier, self.moment.later))
        self._require_shape(earlier)
        shape = declared(earlier.config) == declared(wanted.config) and earlier.births == wanted.births
        if not self.between:
            # Without an increment behind the moment, it is the backup before.
            whole = "new_messages" not in self.moment.later.saved[self.name]
            lines = message_differences(earlier if whole else wanted, now, as_stored)
            if lines and not copies:
                raise self.fault("messages_differ", "; ".join(lines[:6]))
            return shape and not whole
        known = {seq: one for seq, one in {**earlier.messages, **later.messages}.items() if seq <= wanted.last_seq}
        for seq, message in now.messages.items():
            if copies and seq > earlier.last_seq:
                continue
            if self.name in self.moment.earlier.ticked and message.by_server:
                continue
            if seq not in known or as_stored(known[seq]) != as_stored(message):
                raise self.fault("moment_invented", f"no increment has {message} up to the moment")
            if _rolled_up(message, now.messages.values()):
                raise self.fault("moment_invented", f"a later rollup had removed {message}")
        for seq in set(known) & set(wanted.messages) - set(now.messages):
            # What the later increment lacks went at an unknown time, so a limit may have taken it.
            if (seq in later.messages and not copies) or not _crowded(
                known[seq], {**known, **now.messages}.values(), earlier.config, copies
            ):
                raise self.fault("moment_lost", f"it lacks {known[seq]}, which was there")
        return shape

    def _judge_kept(self):
        wanted, now, equal = self.wanted, self.now, True
        needed, shape = wanted.messages, wanted
        if self.moment.earlier:
            earlier, later = self.moment.earlier.pictures[self.name], self.moment.later.pictures[self.name]
            whole = "new_messages" not in self.moment.later.saved[self.name]
            needed = {
                seq: one for seq, one in needed.items() if seq in earlier.messages and (whole or seq in later.messages)
            }
            needed |= {seq: one for seq, one in wanted.messages.items() if seq in later.messages and not whole}
            equal, shape = self.continues or not self.uncertain, earlier
        self._require_shape(shape)
        # Consumers that the application had deleted meanwhile are back.
        equal = equal and not (self.continues and self.entry.get("consumers_created"))
        if wanted.queue and self.on_conflict != "replace":
            self._require_count(needed)
        else:
            self._require(needed, "false_green")
        new = [one for one in self.live.messages.values() if one.seq > wanted.last_seq and not one.by_server]
        new = [one for one in new if not now.config.get("mirror") and not one.header("Nats-Stream-Source")]
        if new and (self.on_conflict == "replace" or "new_messages" not in self.named):
            raise self.fault("false_green", f"it has the newer messages {new}")
        return equal and (self.continues or "messages_gone" not in self.named)

    def _unexplained(self, needed):
        """Messages that are changed, or gone without a reason of their own."""
        seen = {**self.history, **self.now.messages}.values()
        return [
            one
            for seq, one in needed.items()
            if (
                as_stored(self.now.messages[seq]) != as_stored(one)
                if seq in self.now.messages
                else not pushed_out(one, seen, self.now)
            )
        ]

    def _require(self, needed, kind):
        if gone := self._unexplained(needed):
            raise self.fault(kind, f"it lacks {gone[:6]}")

    def _require_count(self, needed):
        gone = self._unexplained(needed)
        self.twins.excuses.require("false_green", self.name, [one.seq for one in gone], f"{self.name} lacks {gone[:6]}")

    def _require_shape(self, wanted):
        config, found = declared(wanted.config), declared(self.now.config)
        if self.between:
            # A limit that was raised before the moment may be that of the later increment.
            later = self.moment.later.pictures[self.name].config
            for key in ("max_msgs", "max_msgs_per_subject", "max_bytes"):
                raised = config[key] > 0 and not 0 < self.wanted.config[key] <= config[key]
                if raised and found[key] == later[key]:
                    config[key] = later[key]
        self.twins.require_fields(self.name, config, found)
        if _fate(self.entry) == RESTORED:
            self.twins.require_consumers(self.name, wanted, self.now)
        elif missing := wanted.consumers.keys() - self.now.consumers.keys():
            raise self.fault("consumers_differ", f"it lacks {sorted(missing)}")


def _rolled_up(message, others):
    rollups = (one for one in others if one.seq > message.seq and one.header("Nats-Rollup"))
    return any(one.header("Nats-Rollup") == "all" or one.subject == message.subject for one in rollups)


def _over_limit(message, others, config):
    """Whether the message does not fit into the stream beside these others."""
    return (
        0 < config["max_msgs"] <= len(others)
        or 0 < config["max_msgs_per_subject"] <= sum(one.subject == message.subject for one in others)
        or 0 < config["max_bytes"] < message.size + sum(one.size for one in others)
    )


def pushed_out(message, seen, picture):
    later = [one for one in seen if one.seq > message.seq]
    return _rolled_up(message, later) or _over_limit(message, later, picture.config) or _outdated(message, later)


def _outdated(chunk, later):
    """Clients remove the data of an object when they have replaced its description."""
    nuid = chunk.subject.partition(".C.")[2].encode()
    return bool(nuid) and any(nuid in one.data and _rolled_up(one, later) for one in later)


def _crowded(message, known, config, copies):
    others = [one for one in known if one.seq != message.seq]
    return (copies and _rolled_up(message, others)) or _over_limit(message, others, config)


async def _again(twins, options, verdicts, flowed):
    """A second run changes nothing, and what was red stays red.

    Only a copy that has filled itself since the first run began may equal its backup now. That is judged again.
    A replacement leaves out the stream with new messages, which it would rightly replace again.
    """
    second, before = twins.second, twins.second.pictures
    names = options.get("streams", verdicts)
    if options["on_conflict"] == "replace" and any(verdicts[name].published for name in names):
        names = [name for name in names if name in verdicts[name].moment.saved and not verdicts[name].published]
        if not names:
            return
        options = {**options, "streams": names}
    result = await twins.module("jetstream_account_restore", options)
    second.system.forget()
    after, finished = await second.look(), False
    for entry in result.get("streams", ()):
        name = entry["stream"]
        verdict = verdicts.get(name)
        first = verdict.entry if verdict else {"status": "skipped"}
        filled = verdict and verdict.filling and after[name].last_seq > verdict.live.last_seq
        if filled and _fate(first) == LEFT and _fate(entry) == KEPT:
            twins.admit(RESTORE, result, Scene(twins, verdict.moment, before, options))
            replace(verdict, entry=entry, before=before, now=after[name], result=result).judge(copies=True)
            finished |= entry["status"] == "finished"
        elif verdict and entry.get("error") == "stream_exists" and _follows_red_origin(verdict, verdicts, after):
            continue
        elif entry["status"] != (first["status"] if _fate(first) == LEFT else "unchanged"):
            raise Fault("second_run", f"{name} was {first['status']}, and is {entry['status']}: {entry.get('reason')}")
    named = sum("stream" in verdicts[name].entry for name in names)
    if bool(result.get("changed")) != finished or len(result.get("streams", ())) < named:
        raise Fault("second_run", result["msg"])
    for name, now in after.items():
        if name not in flowed | twins.second.apart and (lines := message_differences(before[name], now, as_stored)):
            raise Fault("messages_differ", f"{name} has changed after its restore: {'; '.join(lines[:6])}")


def _follows_red_origin(verdict, verdicts, pictures):
    """Whether a copy has read on from an origin that is in conflict. It has to be replaced with that, so it is too."""
    red = any(verdicts[name].entry["status"] == "failed" for name in _ancestors(verdict.name, verdict.moment.pictures))
    return red and pictures[verdict.name].last_seq > verdict.wanted.last_seq


async def _catch_up(twins, verdicts):
    """Where the restore kept what the application did since the backup, the first twin does it too."""
    first, second = twins.first, twins.second
    for name, verdict in verdicts.items():
        if name not in verdict.moment.saved and not verdict.continues:
            await _lose_too(twins, name)
    for (stream, consumer), memory in list(second.memories.items()):
        if stream in second.pictures and not verdicts[stream].continues:
            own, last = first.memories[stream, consumer], second.pictures[stream].last_seq
            memory.start = own.start
            memory.seen, memory.finished = ({seq for seq in one if seq <= last} for one in (own.seen, own.finished))
    for step in twins.played_alone:
        if verdicts[step["stream"]].continues:
            await first.do(step)
    for step in (step for verdict in verdicts.values() for step in verdict.published):
        await first.do(step)
    await first.wait_for_timers()
    for name, verdict in verdicts.items():
        if _ancestors(name, verdict.moment.pictures) & twins.loose:
            twins.loose.add(name)
    await twins.renew(stranded(twins))
    twins.compare()


async def _lose_too(twins, name):
    """No backup has a stream in memory before 2.15. The first twin suffers the same loss."""
    system = twins.first.system
    await system.ask(f"STREAM.DELETE.{name}")
    if name in twins.second.pictures:
        await system.ask(f"STREAM.CREATE.{name}", next(one for one in twins.case.streams if one["name"] == name))
    system.forget()
    await twins.first.look()
