# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What can happen to a stream. Each step draws what it needs from its own random numbers."""

from __future__ import annotations

import asyncio
import contextlib
import json
from random import Random
from typing import Any

import nats.errors

from servers.oracle import RawClient, Reader

S = 10**9
SUBJECTS = ("a", "b", "c.d", "c.e", "f")
STREAM, ORIGIN, COPY = "HISTORY", "ORIGIN", "COPY"
ODD = b"NATS/1.0\r\nEmpty: \r\nTwice: 1\r\nTwice: 2\r\nNats-Sequence: 7\r\nNats-Stream: ANOTHER\r\n\r\n"


def make_config(rng: Random, line: tuple[int, int]) -> dict[str, Any]:
    """Draw the configuration of a stream."""

    def maybe(chance: float, **config: Any) -> dict[str, Any]:
        return config if rng.random() < chance else {}

    config = {
        "name": STREAM,
        "subjects": ["h.>"],
        "duplicate_window": S // 10,
        "storage": "memory" if line >= (2, 15) and rng.random() < 0.1 else "file",
        "retention": rng.choices(("limits", "interest", "workqueue"), (75, 20, 5))[0],
        "allow_direct": rng.random() < 0.5,
        "allow_rollup_hdrs": rng.random() < 0.5,
        **maybe(0.25, max_msgs=rng.randint(3, 60)),
        **maybe(0.3, max_msgs_per_subject=rng.randint(1, 6)),
        **maybe(0.2, max_bytes=rng.randint(500, 20_000)),
        **maybe(0.1, max_age=rng.randint(2, 10) * S // 10),
        **maybe(0.1, first_seq=rng.randint(2, 10_000)),
    }
    if config["storage"] == "file":
        config.update(maybe(0.3, compression="s2"))
    if line >= (2, 11):
        config.update(maybe(0.3, allow_msg_ttl=True))
        if config["allow_rollup_hdrs"]:
            config.update(maybe(0.2, allow_msg_ttl=True, subject_delete_marker_ttl=S))
    origin = rng.choices(("", "sources", "mirror"), (84, 8, 8))[0]
    if origin:
        config["retention"] = "limits"
        config[origin] = {"name": ORIGIN} if origin == "mirror" else [{"name": ORIGIN}]
    if origin == "mirror":
        config = {
            key: config[key] for key in config if key not in ("subjects", "first_seq", "subject_delete_marker_ttl")
        }
    return config


class Steps:
    """Changes the stream as clients do. What the server refuses is no fault: a later look says what became of it."""

    def __init__(self, client: RawClient, reader: Reader, config: dict[str, Any]) -> None:
        self.client, self.reader = client, reader
        # Where messages go: into the stream, or into its origin.
        self._into = "h" if "subjects" in config else "o", "o" if config.keys() & {"mirror", "sources"} else "h"

    async def _ask(self, subject: str, body: Any = None) -> dict[str, Any]:
        return await self.reader.ask(subject, body, check=False)

    async def _state(self) -> dict[str, Any]:
        return (await self._ask(f"STREAM.INFO.{STREAM}"))["state"]

    async def _send(self, rng: Random, headers: dict[str, str] | None = None) -> None:
        size = rng.choice((0, 0, 1, 30, 30, 200, 200, 3000, 70_000 if rng.random() < 0.1 else 10))
        subject, data = f"{self._into[size >= 200]}.{rng.choice(SUBJECTS)}", rng.randbytes(size)
        if headers is None and rng.random() < 0.2:
            inbox = self.client.new_inbox()
            subscription = await self.client.subscribe(inbox, max_msgs=1)
            await self.client.publish_block(subject, inbox, ODD, data)
            await subscription.next_msg(timeout=10)
            return
        if headers is None and rng.random() < 0.2:
            headers = {"Key": "v" * rng.randint(0, 50)}
        # The stream may have other subjects now.
        with contextlib.suppress(nats.errors.NoRespondersError):
            await self.client.request(subject, data, timeout=10, headers=headers)

    async def publish(self, rng: Random) -> None:
        """One message."""
        await self._send(rng)

    async def burst(self, rng: Random) -> None:
        """Many messages at the same time."""
        await asyncio.gather(*(self._send(rng) for _number in range(rng.choice((3, 10, 10, 40)))))

    async def roll_up(self, rng: Random) -> None:
        """A message that replaces others."""
        await self._send(rng, {"Nats-Rollup": rng.choice(("sub", "sub", "all"))})

    async def mortal(self, rng: Random) -> None:
        """A message that expires."""
        await self._send(rng, {"Nats-TTL": "1s"})

    async def delete(self, rng: Random) -> None:
        """Some single messages: the first, the last, others."""
        state = await self._state()
        first, last = state["first_seq"], state["last_seq"]
        chosen = {"first": [first], "last": [last], "some": [rng.randint(first, max(first, last)) for _one in range(4)]}
        for seq in chosen[rng.choice(tuple(chosen))]:
            if not 0 < seq <= last:
                continue  # a cluster of 2.10 does not answer that
            await self._ask(f"STREAM.MSG.DELETE.{STREAM}", {"seq": seq, "no_erase": rng.random() < 0.5})

    async def purge(self, rng: Random) -> None:
        """All, or those of a subject, up to a sequence or but the newest."""
        state = await self._state()
        body: dict[str, Any] = {"filter": f"h.{rng.choice((*SUBJECTS, 'c.*'))}"} if rng.random() < 0.6 else {}
        how = rng.random()
        if how < 0.4:
            body["keep"] = rng.randint(1, 10)
        elif how < 0.8:
            body["seq"] = rng.randint(state["first_seq"], state["last_seq"] + 3)
        await self._ask(f"STREAM.PURGE.{STREAM}", body)

    async def change(self, rng: Random) -> None:
        """Another configuration."""
        config = (await self._ask(f"STREAM.INFO.{STREAM}"))["config"]
        key, value = rng.choice(
            (
                ("max_msgs", rng.choice((-1, 5, 30))),
                ("max_msgs_per_subject", rng.choice((-1, 1, 3))),
                ("max_bytes", rng.choice((-1, 1000, 9000))),
                ("max_age", rng.choice((0, S // 2))),
                ("subjects", rng.choice((["h.>"], ["h.>", "more"], ["h.a", "h.c.*"]))),
                ("description", f"number {rng.random()}"),
                ("retention", rng.choice(("limits", "interest"))),
                ("allow_direct", rng.random() < 0.5),
                ("allow_rollup_hdrs", True),
            )
        )
        await self._ask(f"STREAM.UPDATE.{STREAM}", {**config, key: value})

    async def consumer(self, rng: Random) -> None:
        """Create a consumer, or delete it."""
        name = rng.choice(("one", "two", "three"))
        if rng.random() < 0.25:
            await self._ask(f"CONSUMER.DELETE.{STREAM}.{name}")
            return
        config = {"durable_name": name, "ack_policy": "explicit", "deliver_policy": rng.choice(("all", "all", "new"))}
        if rng.random() < 0.4:
            config["filter_subject"] = f"h.{rng.choice(SUBJECTS)}"
        if rng.random() < 0.3:
            config["ack_policy"] = "none" if rng.random() < 0.3 else "all"
        await self._ask(f"CONSUMER.DURABLE.CREATE.{STREAM}.{name}", {"stream_name": STREAM, "config": config})

    async def acknowledge(self, rng: Random) -> None:
        """Take messages from a consumer, and acknowledge most of them."""
        names = sorted(await self.reader.consumers(STREAM))
        if not names:
            return
        subject = f"$JS.API.CONSUMER.MSG.NEXT.{STREAM}.{rng.choice(names)}"
        inbox = self.client.new_inbox()
        subscription = await self.client.subscribe(inbox)
        for _message in range(rng.randint(1, 12)):
            await self.client.publish(subject, json.dumps({"batch": 1, "no_wait": True}).encode(), inbox)
            message = await subscription.next_msg(timeout=10)
            if not message.reply:
                break
            if rng.random() < 0.8:
                await self.client.publish(message.reply, b"+ACK")
        await subscription.unsubscribe()
        await self.client.flush()

    async def copy(self, _rng: Random) -> None:
        """A mirror of the stream. It answers in its place."""
        config = {"name": COPY, "mirror": {"name": STREAM}, "mirror_direct": True, "allow_direct": True}
        await self._ask(f"STREAM.CREATE.{COPY}", config)

    async def wait(self, rng: Random) -> None:
        """Give expiry some time."""
        await asyncio.sleep(rng.choice((0.05, 0.3, 1.2)))
