# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plain clients: the application, whose live data has a constant size, and the reader of restored streams."""

from __future__ import annotations

import asyncio
import json
import random
import time
from collections.abc import Callable
from typing import Any

from servers import Server, oracle

from .truth import Account, Stream, Truth

ORDERS, BUCKET = "ORDERS", "KV_config"
_KEYS, _MESSAGES, _PAYLOAD = 8, 24, 500
# The collection stores some times in milliseconds, so events keep this many seconds apart.
_APART = 0.002
_TIMEOUT = 60


class Client:
    def __init__(self, server: Server) -> None:
        self.server, self._runner = server, asyncio.Runner()
        self._reader = oracle.connection_reader(server, self._runner.run(oracle.connect(server)), _TIMEOUT)

    def close(self) -> None:
        self._runner.run(self._reader.client.close())
        self._runner.close()

    def ask(self, subject: str, body: Any = None) -> dict[str, Any]:
        return self._runner.run(self._reader.ask(subject, body))

    def take_all(self) -> Account:
        """Read all streams, and delete them."""
        found = {}
        for info in self.ask("STREAM.LIST")["streams"] or ():
            name = info["config"]["name"]
            found[name] = Stream(_config(info), frozenset(self._runner.run(self._reader.dump(name))))
            self.ask(f"STREAM.DELETE.{name}")
        return found


def _config(info: dict[str, Any]) -> dict[str, Any]:
    metadata = info["config"].get("metadata") or {}
    return {**info["config"], "metadata": {key: one for key, one in metadata.items() if not key.startswith("_nats.")}}


class Application(Client):
    """A busy stream, a bucket, and a quiet stream that is sometimes lost."""

    def __init__(self, server: Server, chance: random.Random, log: Callable[[str], None]) -> None:
        super().__init__(server)
        self.truth, self.quiet = Truth(), "AUDIT"
        self.account: Account = {}
        self._messages: dict[tuple[str, int], oracle.Message] = {}
        self._chance, self._log = chance, log
        self._create(ORDERS, max_msgs=_MESSAGES)
        self._create(BUCKET, subjects=["$KV.config.>"], max_msgs_per_subject=1, allow_rollup_hdrs=True, discard="new")
        self._create(self.quiet, max_msgs=3)
        for name, count in ((ORDERS, _MESSAGES), (BUCKET, 2 * _KEYS), (self.quiet, 3)):
            self._publish(name, count)

    def now(self) -> int:
        time.sleep(_APART)
        found = oracle.parse_time(self.ask(f"STREAM.INFO.{ORDERS}")["ts"])
        time.sleep(_APART)
        return found

    def work(self) -> None:
        """What happens between two backups; sometimes nothing."""
        chance = self._chance
        steps: dict[Callable[[], None], int] = {
            lambda: self._publish(ORDERS, chance.randint(1, 6)): 10,
            lambda: self._publish(BUCKET, chance.randint(1, 3)): 7,
            lambda: self._publish(self.quiet, 1): 1,
            self._purge: 2,
            self._reconfigure: 1,
        }
        for step in chance.choices(list(steps), list(steps.values()), k=chance.choice([0, 2, 2, 3, 3])):
            step()

    def lose_stream(self) -> None:
        """Delete the quiet stream. It comes back empty, or another takes its place."""
        self.ask(f"STREAM.DELETE.{self.quiet}")
        self.account = {name: one for name, one in self.account.items() if name != self.quiet}
        self._record(ORDERS, f"deleted {self.quiet}")
        self.quiet = self._chance.choice([self.quiet, f"AUDIT{len(self.truth.times)}"])
        self._create(self.quiet, max_msgs=3)

    def is_full(self, name: str) -> bool:
        stream = self.account.get(name)
        return stream is not None and len(stream.messages) == stream.config["max_msgs"]

    def _create(self, name: str, **config: Any) -> None:
        self.ask(f"STREAM.CREATE.{name}", {"name": name, "subjects": [f"{name}.>"], **config})
        self._record(name, "create")

    def _subject(self, name: str) -> str:
        return self.account[name].config["subjects"][0].replace(">", f"k{self._chance.randrange(_KEYS)}")

    def _publish(self, name: str, count: int) -> None:
        for _message in range(count):
            request = self._reader.client.request(self._subject(name), self._chance.randbytes(_PAYLOAD), _TIMEOUT)
            seq = json.loads(self._runner.run(request).data)["seq"]
            message = self._runner.run(self._reader.message(name, seq))
            assert message
            self._messages[name, seq] = message
            self.truth.published.add(message)
        self._record(name, f"publish {count}")

    def _purge(self) -> None:
        name = self._chance.choice([ORDERS, ORDERS, BUCKET])
        request = self._chance.choice([{}, {"keep": 5}, {"filter": self._subject(name)}])
        self.ask(f"STREAM.PURGE.{name}", request)
        self._record(name, f"purge {request}")

    def _reconfigure(self) -> None:
        chance = self._chance
        changes: list[tuple[str, dict[str, Any]]] = [
            (ORDERS, {"max_msgs": _MESSAGES + chance.randint(-4, 4)}),
            (BUCKET, {"max_msgs_per_subject": chance.randint(1, 2)}),
            (chance.choice(sorted(self.account)), {"description": f"release {chance.randrange(1000)}"}),
        ]
        name, change = chance.choice(changes)
        self.ask(f"STREAM.UPDATE.{name}", {**self.account[name].config, **change})
        self._record(name, f"update {change}")

    def _record(self, name: str, change: str) -> None:
        info = self._runner.run(self._reader.info(name))
        state = info["state"]
        held = set(range(state["first_seq"] or 1, state["last_seq"] + 1)).difference(state.get("deleted") or ())
        messages = frozenset(self._messages[name, seq] for seq in held)
        assert len(messages) == state["messages"]
        self.account = {**self.account, name: Stream(_config(info), messages, info["created"])}
        self.truth.record(self.now(), self.account)
        self._log(f"{name}: {change}; {len(messages)} messages in {state['first_seq']}..{state['last_seq']}")
