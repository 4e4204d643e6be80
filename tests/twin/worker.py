# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The application's side of one consumer. It knows what is due, so it never has to guess from silence."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field

from .case import Fault
from .picture import SECOND, Message, filters_of, matches
from .system import PATIENCE, NotYet, until

_WORDS = {"ack": b"+ACK", "nak": b"-NAK", "term": b"+TERM"}


@dataclass
class Memory:
    """Sequences that a worker has `seen`, still `holds`, or has `finished`. Its consumer began behind `start`.

    `fresh`: those that it has finished since the last rest. `counts`: how often each was delivered.
    `passed`: those that its consumer had skipped before it got a filter for them.
    """

    start: int = 0
    seen: set = field(default_factory=set)
    holds: set = field(default_factory=set)
    finished: set = field(default_factory=set)
    fresh: set = field(default_factory=set)
    passed: set = field(default_factory=set)
    counts: dict = field(default_factory=dict)


@dataclass(frozen=True)
class Delivery:
    message: Message
    count: int
    reply: str = field(compare=False, repr=False)


class Worker:
    """Use it with `async with`: it is subscribed only meanwhile, so that no message is sent to nobody."""

    def __init__(self, system, stream, config, memory):
        self.config, self.memory = config, memory
        self._system, self._stream = system, stream
        self._name = f"{stream}.{config['name']}"
        self._push = bool(config.get("deliver_subject"))
        self._inbox = config.get("deliver_subject") or system.client.new_inbox()
        self._arrived = asyncio.Queue()
        self._subscription, self._state = None, ""

    async def __aenter__(self):
        client = self._system.client
        self._subscription = await client.subscribe(self._inbox, queue=self.config.get("deliver_group", ""))
        client.tap(self._subscription, lambda *parts: self._arrived.put_nowait(parts))
        return self

    async def __aexit__(self, kind, *error):
        await self._subscription.unsubscribe()

        async def unbound():
            return not (await self._look())[1].get("push_bound")

        if self._push and not kind:
            await until(unbound, "no_answer", f"{self._name} notices that nobody listens")

    async def restart(self):
        """Give back whatever the server still waits for, as the end of `ack_wait` would."""
        _picture, info = await self._look()
        self.memory.holds.clear()
        await self._give_back(info, range(info["ack_floor"]["stream_seq"] + 1, info["delivered"]["stream_seq"] + 1))

    async def refuse_again(self):
        """Server bug `purge_forgets_nak`. A rollup is a purge too."""
        refused = sorted(self.memory.seen - self.memory.finished - self.memory.holds)
        if refused and self._system.line < (2, 14):
            await self._give_back((await self._look())[1], refused)

    async def _give_back(self, info, sequences):
        if info["num_ack_pending"] and not info.get("paused"):
            last = info["delivered"]
            for seq in sequences:
                await self._system.request(f"$JS.ACK.{self._name}.1.{seq}.{last['consumer_seq']}.1.0", b"-NAK")

    async def take(self):
        """The next delivery, or None if nothing is due."""

        async def attempt():
            due = await self._due()
            if due and not self._push:
                await self._pull()
            delivery = await self._next(wait=due and not self._push)
            return [delivery] if delivery or not due else NotYet(self._state)

        what = f"consumer {self._name} of the {self._system.name} twin delivers what is due"
        delivery = (await until(attempt, "consumer_stuck", what))[0]
        if delivery:
            self.memory.seen.add(delivery.message.seq)
            self.memory.holds.add(delivery.message.seq)
            self.memory.counts[delivery.message.seq] = delivery.count
        return delivery

    async def take_batch(self):
        """One delivery, or with `ack_policy: all` all that are due.

        Server bug `redelivery_order_forgotten`: the first acknowledgement would finish other messages on each twin.
        """
        batch = []
        while (not batch or self.config["ack_policy"] == "all") and (delivery := await self.take()):
            batch.append(delivery)
        return batch

    async def answer(self, delivery, word):
        """`ack`, `nak`, `term`, or `hold` for no answer."""
        seq, memory, policy = delivery.message.seq, self.memory, self.config["ack_policy"]
        if word == "hold" and policy != "none":
            return
        if policy != "none":
            await self._system.request(delivery.reply, _WORDS[word])
        memory.holds.discard(seq)
        if word != "nak" or policy == "none":
            done = {one for one in memory.seen if one <= seq} if policy == "all" else {seq}
            memory.fresh |= done - memory.finished | {seq}
            memory.finished |= done
            memory.holds -= done

    async def _look(self):
        picture = await self._system.picture(self._stream)
        info = picture.consumers[self.config["name"]]
        counts = {key: value for key, value in info.items() if key.startswith(("delivered", "ack_floor", "num_"))}
        self._state = f"It shows {counts}, holds {sorted(self.memory.holds)}; the stream has {sorted(picture.messages)}"
        return picture, info

    async def _due(self):
        # The server's own count of new messages follows a publish only after a moment.
        picture, info = await self._look()
        if info.get("paused"):
            return False
        holds = len(self.memory.holds & set(picture.messages))
        if info["num_ack_pending"] > holds:
            return True
        filters, position = filters_of(self.config), info["delivered"]["stream_seq"]
        new = [one for one in picture.messages.values() if one.seq > position and matches(filters, one.subject)]
        new = [one for one in new if one.seq not in self.memory.passed]
        return bool(new) and not 0 < self.config.get("max_ack_pending", 0) <= holds

    async def _pull(self):
        request = f'"batch": 1, "expires": {SECOND // 10}'
        for group in self.config.get("priority_groups") or ():
            request += f', "group": "{group}"'
            if self.config["priority_policy"] == "pinned_client":
                await self._system.ask(f"CONSUMER.UNPIN.{self._name}", {"group": group})
        await self._system.client.publish(
            f"$JS.API.CONSUMER.MSG.NEXT.{self._name}", f"{{{request}}}".encode(), self._inbox
        )

    async def _next(self, *, wait):
        """A pull gets exactly one answer: a message, or a status."""
        while wait or not self._arrived.empty():
            try:
                subject, reply, _headers, data = await asyncio.wait_for(self._arrived.get(), PATIENCE)
            except asyncio.TimeoutError:
                raise Fault("consumer_stuck", f"{self._name} of the {self._system.name} twin ignores a pull") from None
            if reply.startswith("$JS.ACK."):
                words = reply.split(".")
                count, seq = words[4:6] if len(words) == 9 else words[6:8]
                return Delivery(Message(int(seq), "", subject, (), data).content(), int(count), reply)
            if reply:
                await self._system.client.publish(reply)
            wait = False
        return None
