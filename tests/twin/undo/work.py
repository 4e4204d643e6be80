# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judges what the consumers of a merged stream deliver, by what their workers remember."""

from __future__ import annotations

from ..picture import filters_of, matches, origins
from ..worker import Memory


class Work:
    def __init__(self, merge):
        self._merge, self._twins, self._name = merge, merge.twins, merge.name

    def _before_loss(self, consumer):
        """The memory that knows the sequences of the backup."""
        if self._merge.reborn:
            return self._twins.reborn[self._name].get(consumer)
        return self._twins.second.memories[self._name, consumer]

    def waits_for(self, message):
        """Whether a message of the backup has to be in the stream. A queue needs only the unfinished ones."""
        merge = self._merge
        if not merge.live.queue:
            return True
        readers = [name for name, info in merge.now.consumers.items() if _reads(info, message)]
        if not readers:
            had = any(_reads(info, message) for info in merge.backup.consumers.values())
            return merge.live.config["retention"] == "workqueue" and not had and not self._was_done(message)
        return any(self._open_in_backup(name, message) for name in readers)

    def _was_done(self, message):
        memories = [one for (stream, _name), one in self._twins.second.memories.items() if stream == self._name]
        return any(message.seq in one.finished for one in memories)

    def _open_in_backup(self, consumer, message):
        """Whether the consumer still needed a message of the backup when the stream lost it."""
        merge, memory = self._merge, self._before_loss(consumer)
        info = merge.backup.consumers.get(consumer)
        if not info:
            config = merge.now.consumers[consumer]["config"]
            return config["deliver_policy"] == "all" and not (memory and message.seq in memory.seen)
        return bool(memory) and _open(info, memory, message, merge.backup)

    async def judge(self):
        """Drain each consumer, on both twins."""
        twins, name = self._twins, self._name
        consumers = dict(self._merge.now.consumers)
        expected = {consumer: self._expected(consumer) for consumer in consumers}
        for consumer in consumers:
            twins.second.memories[name, consumer] = self._renumbered(consumer)
        for app in (twins.first, twins.second):
            for consumer, info in app.pictures[name].consumers.items():
                if info.get("paused"):
                    await app.do({"do": "resume", "stream": name, "consumer": consumer})
        for consumer in twins.first.pictures[name].consumers:
            await twins.drain_first(name, consumer)
        for consumer, (needed, free) in expected.items():
            came = [one.seq for one in await twins.second.drain(name, consumer, lambda seq: True)]
            twins.log.append(f"drained {name} > {consumer}: {came}")
            self._judge_consumer(consumer, set(came), needed, free)

    def _judge_consumer(self, consumer, came, needed, free):
        merge = self._merge
        what = f"{self._name} > {consumer} delivers {sorted(came)}"
        # A copy that began again also takes what returns into its origin, and its limits make room for that.
        if merge.unsettled or (merge.reborn and origins(merge.live.config)):
            needed &= set(self._twins.second.pictures[self._name].messages)
        excuses = self._twins.excuses
        excuses.require("work_lost", self._name, needed - came, what, consumer)
        again = {seq for seq in came - free if seq in merge.now.messages}
        excuses.require("work_again", self._name, again, what, consumer)

    def _expected(self, consumer):
        """The sequences that have to come, and those that may."""
        merge, needed, free = self._merge, set(), set()
        info, live = merge.now.consumers[consumer], merge.live.consumers.get(consumer)
        memory = self._twins.second.memories[self._name, consumer]
        for seq, message in merge.live.messages.items():
            if _reads(info, message) and merge.moved(seq) in merge.now.messages:
                if live:
                    due, may = _open(live, memory, message, merge.live), _unfinished(memory, seq)
                    if self._twins.first.system.line < (2, 14):
                        due = due and not _ended_by_loss(live, memory, message, merge.live)
                    # With its new sequence, a message can be behind the start of a consumer.
                    may = may or (merge.offset and seq not in memory.finished and "opt_start_seq" in info["config"])
                elif merge.reborn and message != merge.backup.messages.get(seq):
                    due, may = merge.moved(seq) >= info["config"].get("opt_start_seq", 0), True
                    # A new mirror also has what the old one had removed before the backup.
                    removed = "mirror" in merge.live.config and seq <= merge.backup.last_seq and not merge.offset
                    due = due and _survives(info, message, merge.live) and not removed
                else:
                    due, may = False, _unfinished(self._twins.at_backup[self._name, consumer], seq)
                needed |= {merge.moved(seq)} if due else set()
                free |= {merge.moved(seq)} if due or may else set()
        for seq, message in merge.returned.items():
            if not _reads(info, message):
                continue
            if merge.options["redeliver"]:
                due, may = seq >= info["config"].get("opt_start_seq", 0) and _survives(info, message, merge.now), True
            elif merge.reborn or merge.live.queue or not live:
                due = self._open_in_backup(consumer, message)
                may = _unfinished(self._twins.at_backup[self._name, consumer], seq)
            else:
                # The loss has moved the consumer. Its worker knows what is still to do.
                known = merge.backup.consumers.get(consumer, live)
                due = _open(known if known["created"] == live["created"] else live, memory, message, merge.now)
                due = due and _survives(info, message, merge.backup)
                may = _unfinished(memory, seq)
            needed |= {seq} if due else set()
            free |= {seq} if due or may else set()
        start = info["config"].get("opt_start_seq", 0)
        needed |= {seq for seq, message in merge.late.items() if _reads(info, message) and seq >= start}
        return needed, free | (set(merge.now.messages) - set(merge.kept) - set(merge.returned))

    def _renumbered(self, consumer):
        merge, memory = self._merge, self._twins.second.memories[self._name, consumer]
        if not merge.reborn:
            return memory
        old = (self._before_loss(consumer) if merge.returned else None) or Memory()
        seen, finished = (
            {*getattr(old, part), *map(merge.moved, getattr(memory, part))} for part in ("seen", "finished")
        )
        return Memory(start=old.start, seen=seen, finished=finished)


def _reads(info, message):
    return matches(filters_of(info["config"]), message.subject)


def _unfinished(memory, seq):
    return seq > memory.start and seq not in memory.finished


def _survives(info, message, picture):
    """A consumer that starts with the last message of each subject can skip the others."""
    later = (one for one in picture.messages.values() if one.seq > message.seq and one.subject == message.subject)
    return info["config"]["deliver_policy"] != "last_per_subject" or not any(later)


def _open(info, memory, message, picture):
    """Whether a consumer has not reached a message, or has neither finished it nor given it up."""
    if message.seq not in memory.seen:
        return message.seq > info["delivered"]["stream_seq"] and _survives(info, message, picture)
    given_up = 0 < info["config"]["max_deliver"] <= memory.counts.get(message.seq, 0)
    return message.seq not in memory.finished and not given_up


def _ended_by_loss(info, memory, message, picture):
    """Server bug `removal_acknowledges`."""
    floor, removed = info["ack_floor"]["stream_seq"], memory.seen - memory.finished - set(picture.messages)
    return info["config"]["ack_policy"] == "all" and any(message.seq < seq <= floor for seq in removed)
