# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs a restore twice, judges each stream's result, and prepares the twins for what follows."""

from __future__ import annotations

import re
import time
from dataclasses import dataclass, replace

from .case import Fault
from .picture import Picture, as_stored, declared, differences, message_differences, origins

RESTORED, KEPT, LEFT = "restored", "kept", "left"


async def restore(twins, moment, on_conflict, **which):
    """Restore the second twin to `moment`. `which`: the options that name it."""
    second = twins.second
    options = {"path": twins.repository, "safety_path": twins.safety, "on_conflict": on_conflict, **which}
    live = second.pictures
    result = await twins.module("jetstream_account_restore", options)
    second.restored_at = time.monotonic()
    entries = _entries(result, moment)
    second.system.forget()
    history = {name: dict(second.history[name]) for name in entries}
    await second.look()
    second.apart.clear()
    second.set_apart({name for name, entry in entries.items() if _fate(entry) == LEFT}, moment.pictures)
    twins.first.apart = second.apart
    await second.connect_copies()
    await second.wait_for_timers(rest=False)

    verdicts = {
        name: Verdict(name, entry, on_conflict, moment, live, second.pictures.get(name), history[name], result)
        for name, entry in entries.items()
    }
    flowed = _flowed(verdicts, history)
    for name, verdict in verdicts.items():
        twins.named[name] = verdict.named
        if not verdict.judge(copies=name in flowed) or name in flowed:
            twins.loose.add(name)
    second.set_apart({name for name in verdicts if _ahead(name, second, history, result)}, moment.pictures)
    second.set_apart(
        {name for name, verdict in verdicts.items() if keeps_jobs(verdict.entry) or verdict.copies_again},
        moment.pictures,
    )
    await _again(twins, options, verdicts, flowed)
    await _catch_up(twins, verdicts)


def _fate(entry):
    return {"created": RESTORED, "replaced": RESTORED, "unchanged": KEPT, "finished": KEPT}.get(entry["status"], LEFT)


def keeps_jobs(entry):
    """Whether the result says that a stream drops no jobs of consumers without acknowledgements until a restart."""
    named = "restart_needed" in (entry.get("warning_kinds") or ())
    return named and any("without acknowledgements" in one for one in entry["warnings"])


def _entries(result, moment):
    entries = {one["stream"]: one for one in result.get("streams", ()) if one["stream"] in moment.pictures}
    red = [one for one in entries.values() if one["status"] == "failed"]
    if any(one.get("error") != "stream_exists" for one in red) or (result.get("failed") and not red and moment.saved):
        raise Fault("restore_red", result["msg"])
    if red and not result.get("failed"):
        raise Fault("restore_untrue", "the run is green although a stream failed")
    for name in moment.pictures:
        if name in moment.saved and name not in entries:
            raise Fault("restore_untrue", f"the result does not name {name}")
        entries.setdefault(name, {"status": "skipped"})
    return entries


def _ancestors(name, pictures):
    direct = {entry["name"] for entry in origins(pictures[name].config)}
    return direct.union(*(_ancestors(origin, pictures) for origin in direct))


def _ahead(name, app, history, result):
    """Whether a copy has read beyond the end of its restored origin, and the result says that it misses messages."""
    copy = app.pictures.get(name)
    if not copy or name in app.apart:
        return False
    marks = [one.header("Nats-Stream-Source").split(" ") for one in history[name].values() if one.seq <= copy.last_seq]
    for origin in (entry["name"] for entry in origins(copy.config)):
        read = (
            copy.last_seq
            if "mirror" in copy.config
            else max((int(one[1]) for one in marks if one[0] == origin), default=0)
        )
        # A queue can drop a copy before the judge sees it. At rest, it had read all that its origin had.
        kept = any(one["stream"] == name and _fate(one) == KEPT for one in result["streams"])
        unseen = max(history[origin], default=0) if copy.queue and kept else 0
        warned = [one for one in result["streams"] if "origin_went_back" in one.get("warning_kinds", ())]
        texts = [text for one in warned for text in one["warnings"] if f"stream {name}:" in text]
        for position, words in ((read, "will miss"), (max(read, unseen), "may miss")):
            if position > app.pictures[origin].last_seq and any(words in text for text in texts):
                return True
    return False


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
    """One stream: what the result says of it, and what the second twin had before and has `now`."""

    name: str
    entry: dict
    on_conflict: str
    moment: object
    before: dict
    now: Picture | None
    history: dict
    result: dict

    @property
    def wanted(self):
        return self.moment.pictures[self.name]

    @property
    def live(self):
        return self.before.get(self.name)

    @property
    def named(self):
        return set(self.entry.get("warning_kinds") or ())

    @property
    def continues(self):
        """Whether it is still the stream that the application went on with."""
        return _fate(self.entry) == KEPT and self.live.created == self.wanted.created

    @property
    def filling(self):
        """Whether it is a copy that was created again. That fills itself, also during the runs."""
        return bool(self.live and origins(self.live.config)) and self.live.created != self.wanted.created

    @property
    def uncertain(self):
        """Whether the backups cannot know the moment, and it may differ from the increment before."""
        return bool(self.moment.earlier) and not _same(self.moment.earlier.pictures[self.name], self.wanted)

    @property
    def copies_again(self):
        """Whether the result says that it may copy messages of a source a second time."""
        again = f"stream {self.name}: .*(copies the|may copy|will copy) .*a second time"
        return any(re.match(again, text) for one in self.result.get("streams", ()) for text in one.get("warnings", ()))

    def fault(self, kind, text):
        return Fault(kind, f"{self.name} is {self.entry['status']}, with the warnings {sorted(self.named)}: {text}")

    def judge(self, *, copies):
        """Raise what is wrong. Return whether the stream has to equal its twin from now on."""
        fate, status, live = _fate(self.entry), self.entry["status"], self.live
        if self.name not in self.moment.saved:
            return False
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
        if not self.now or self.now.created != live.created or declared(self.now.config) != declared(live.config):
            raise self.fault("changed_without_consent", "it is not the stream that was there")
        if not origins(live.config) and not live.queue and (lines := message_differences(live, self.now, as_stored)):
            raise self.fault("changed_without_consent", lines)
        return fate == KEPT and self._judge_kept()

    def _touched(self):
        moments = [one for one in (self.moment.earlier, self.moment, self.moment.later) if one]
        return any(
            name not in self.before or name in one.ticked or not _same(one.pictures[name], self.before[name])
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
        if self.uncertain or "moment_between" in self.named:
            return self._judge_between(copies) and not lines
        if copies:
            self._require(wanted.messages, "messages_lost")
        elif lines:
            raise self.fault("messages_differ", "; ".join(lines[:6]))
        self._require_shape(wanted)
        return True

    def _skipped_to_origin(self):
        """Whenever a mirror connects, it skips the sequences before the first message of its origin."""
        origin = self.moment.pictures.get(self.wanted.config.get("mirror", {}).get("name"))
        return bool(origin) and self.wanted.last_seq < self.now.last_seq < min(
            origin.messages, default=origin.last_seq + 1
        )

    def _judge_between(self, copies):
        wanted, now = self.wanted, self.now
        earlier, later = (one.pictures[self.name] for one in (self.moment.earlier, self.moment.later))
        self._require_shape(earlier)
        shape = declared(earlier.config) == declared(wanted.config) and _created(earlier) == _created(wanted)
        if "moment_between" not in self.named:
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
        if gone and "messages_gone" not in self.named:
            raise self.fault("false_green", f"it lacks {gone[:6]}")
        most = len(
            set(self.history) - set(self.now.messages) if self.moment.earlier else set(needed) - set(self.now.messages)
        )
        numbers = [int(word) for text in self.entry.get("warnings", ()) for word in re.findall(r"\b\d+\b", text)]
        if gone and not any(len(gone) <= number <= most for number in numbers):
            raise self.fault("false_green", f"no warning says that {len(gone)} messages are gone")

    def _require_shape(self, wanted):
        config, found = declared(wanted.config), declared(self.now.config)
        if self.moment.earlier and "moment_between" in self.named:
            # A limit that was raised before the moment may be that of the later increment.
            later = self.moment.later.pictures[self.name].config
            for key in ("max_msgs", "max_msgs_per_subject", "max_bytes"):
                raised = config[key] > 0 and not 0 < self.wanted.config[key] <= config[key]
                if raised and found[key] == later[key]:
                    config[key] = later[key]
        lines = differences("field", config, found)
        lines += [f"consumer {name} is missing" for name in wanted.consumers if name not in self.now.consumers]
        if lines:
            raise self.fault("configs_differ", "; ".join(lines))


def _created(picture):
    return {name: (info["created"], info["config"].get("pause_until")) for name, info in picture.consumers.items()}


def _same(one, other):
    parts = [
        (each.created, each.config, each.last_seq, each.messages, each.positions, _created(each))
        for each in (one, other)
    ]
    return parts[0] == parts[1]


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
    """
    second, before = twins.second, twins.second.pictures
    result = await twins.module("jetstream_account_restore", options)
    second.system.forget()
    after, finished = await second.look(), False
    for entry in result.get("streams", ()):
        name = entry["stream"]
        verdict = verdicts.get(name)
        first = verdict.entry if verdict else {"status": "skipped"}
        filled = verdict and verdict.filling and after[name].last_seq > verdict.live.last_seq
        if filled and _fate(first) == LEFT and _fate(entry) == KEPT:
            replace(verdict, entry=entry, before=before, now=after[name], result=result).judge(copies=True)
            finished |= entry["status"] == "finished"
        elif verdict and entry.get("error") == "stream_exists" and _follows_red_origin(verdict, verdicts, after):
            continue
        elif entry["status"] != (first["status"] if _fate(first) == LEFT else "unchanged"):
            raise Fault("second_run", f"{name} was {first['status']}, and is {entry['status']}: {entry.get('reason')}")
    named = sum("stream" in one.entry for one in verdicts.values())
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
    for (stream, consumer), memory in list(second.memories.items()):
        if stream in second.pictures and not verdicts[stream].continues:
            own, last = first.memories[stream, consumer], second.pictures[stream].last_seq
            memory.start = own.start
            memory.seen, memory.finished = ({seq for seq in one if seq <= last} for one in (own.seen, own.finished))
    for step in twins.played_alone:
        if verdicts[step["stream"]].continues and step["stream"] not in first.apart:
            await first.do(step)
    await first.wait_for_timers()
    for name, verdict in verdicts.items():
        if _ancestors(name, verdict.moment.pictures) & twins.loose:
            twins.loose.add(name)
    twins.compare()
