# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Draws a case from a seed: an account, what its application does, the losses and the verb."""

from __future__ import annotations

import itertools
import random as randomness

from .account import HOUR, KEYS, Account
from .case import Case, line_of
from .losses import LOSSES
from .picture import is_queue, origins
from .verbs import VERBS

VERSIONS = ("2.12.15", "2.14.11", "2.15.4")


class Story:
    verbs = VERBS
    repositories = ("directory", "directory", "store")

    def __init__(self, seed, version=None, servers=None):
        self._random = random = randomness.Random(seed)
        drawn = random.choice((*VERSIONS, VERSIONS[-1])), random.choice((1, 1, 1, 3))
        self._version, self._servers = version or drawn[0], servers or drawn[1]
        self.account = Account(random, line_of(self._version), self._servers)
        self._consumers = {one["name"]: [] for one in self.account.streams}
        self._giving_up, self._restored = set(), False
        self._texts = (f"m{number}" for number in itertools.count(1))

    def case(self):
        random, streams = self._random, self.account.streams
        early = [self._join(one) for one in streams for _number in range(self._first_consumers(one))]
        early += [self._write(one, key) for one in streams if is_queue(one) and "subjects" in one for key in KEYS]
        early += self._steps(2, 8)
        if random.random() < 0.25:
            early += [{"do": "backup", "mode": random.choice(("full", "incremental", "auto"))}, *self._steps(1, 4)]
        middle = self._steps(1, 5)
        late = self._steps(1, 4, late=True) if random.random() < 0.6 else []
        count = random.choice((0, 1, 1, 1, 1, 1, 2, 2))
        losses = [{"do": random.choice(list(LOSSES)), "stream": random.choice(streams)["name"]} for _n in range(count)]
        verb = self._verb()
        self._restored = True
        # At the end, each stream that takes messages gets one. Its copies must get it once.
        after = self._steps(1, 4) + [self._write(one, "a", plain=True) for one in streams if one.get("subjects")]
        return Case(self._version, self._servers, streams, early, middle, late, losses, verb, after)

    def _add_plain_stream(self):
        """Most drawn streams have a limit or a copy that rules out traffic during a run."""
        name = f"S{len(self.account.streams) + 1}"
        self.account.streams.append({"name": name, "subjects": [f"{name}.*"], "num_replicas": self._servers})
        self._consumers[name] = []

    def _verb(self):
        random, verbs = self._random, self.verbs
        name = random.choices(list(verbs), [weight for _function, weight, _choices in verbs.values()])[0]
        return {"do": name, **{option: random.choice(values) for option, values in verbs[name][2].items()}}

    def _first_consumers(self, stream):
        if stream["name"].startswith("OBJ_"):
            return 0
        return self._random.choice((1, 1, 1, 2) if is_queue(stream) else (0, 1, 1, 2))

    def _steps(self, least, most, late=False):
        streams = self.account.streams
        count = self._random.randint(least, most) * (len(streams) + 1) // 2
        return [step for _number in range(count) for step in self._some(self._random.choice(streams), late)]

    def _some(self, stream, late):
        random, name = self._random, stream["name"]
        consumers, roll = self._consumers[name], random.random()
        if stream.get("subjects") and (roll < 0.5 or name.startswith("OBJ_")):
            return [self._write(stream, random.choice(KEYS), late=late) for _number in range(random.randint(1, 3))]
        if consumers and roll < 0.8:
            consumer = random.choice(consumers)
            words = random.choice((["ack"], ["ack"], ["ack", "ack", "nak"], ["ack", "nak", "nak", "hold", "term"]))
            if (name, consumer) in self._giving_up and random.random() < 0.6:
                words = ["ack", "nak", "nak"]
            answers = [random.choice(words) for _number in range(random.choice((1, 2, 3, 5, 8)))]
            return [{"do": "work", "stream": name, "consumer": consumer, "answers": answers}]
        choices = [
            {"do": "purge", **random.choice(({}, {"key": random.choice(KEYS)}, {"keep": 1}, {"up_to": 2}))},
            {"do": "erase", "index": random.choice((-1, 0, 1, 2)), "overwrite": random.random() < 0.3},
            {"do": "erase", "index": random.choice((-1, 0, 1, 2))},
            {"do": "edit", "change": self._change(stream)},
            {"do": "join"},
        ]
        if consumers and not late:
            # When the last worker leaves a copied queue, a slow timer drops the jobs: server bug `copy_takes_jobs`.
            words = ("resume",) if is_queue(stream) and self._copied(stream) else ("leave", "resume")
            choices.append({"do": random.choice(words), "consumer": random.choice(consumers)})
        step = random.choice(choices)
        return [self._join(stream) if step["do"] == "join" else {"do": step["do"], "stream": name, **step}]

    def _change(self, stream):
        changes = [{"description": next(self._texts)}]
        if not stream["name"].startswith("KV_"):
            changes += [{"max_msgs": self._random.choice((2, 4, -1))}]
        if not ({"mirror", "sources"} & set(stream) or is_queue(stream)):
            changes += [{"sealed": True}]
        return self._random.choice(changes)

    def _copied(self, stream):
        return self.account.copied(stream)

    def _key(self, stream, others):
        """The key that a new consumer filters, if any. `others`: how many the stream had before it."""
        return KEYS[others % len(KEYS)] if self._random.random() < (0.8 if others else 0.3) else ""

    def _join(self, stream):
        consumers = self._consumers[stream["name"]]
        name = f"w{len(consumers) + 1}"
        config = self.account.consumer(stream, name, self._key(stream, len(consumers)))
        if self._restored and is_queue(stream) and config["ack_policy"] == "none":
            # Server bug `ack_none_keeps_jobs`. No restore can warn of a later consumer.
            config["ack_policy"] = "all"
        consumers.append(name)
        if "max_deliver" in config:
            self._giving_up.add((stream["name"], name))
        return {"do": "join", "stream": stream["name"], "consumer": name, "config": config}

    def _write(self, stream, key, late=False, plain=False):
        random, name = self._random, stream["name"]
        step = {"stream": name, "key": key, "text": next(self._texts)}
        if name.startswith("KV_"):
            calls = ("put", "put", "put", "create", "update", "delete", "purge", "get")
            return {"do": "kv", "call": "put" if plain else random.choice(calls), **step}
        if name.startswith("OBJ_"):
            call = "put" if plain else random.choice(("put", "put", "put", "delete", "get"))
            return {"do": "objects", "call": call, **step, "size": random.choice((10, 2500))}
        if stream.get("allow_msg_counter"):
            return {"do": "count", "stream": name, "key": key, "by": random.randint(-3, 9)}
        if plain or stream.get("no_ack"):
            return {"do": "publish", **step}
        if stream.get("allow_msg_schedules") and random.random() < 0.3:
            return {"do": "schedule", **step, "soon": random.random() < 0.4}
        if stream.get("allow_atomic") and random.random() < 0.4:
            return {"do": "batch", "stream": name, "keys": random.choices(KEYS, k=3), "text": step["text"]}
        return {"do": "publish", **step, **self._extras(stream, late)}

    def _extras(self, stream, late):
        random, extras, headers = self._random, {}, {}
        if random.random() < 0.2:
            extras["size"] = random.choice((200, 400))
        if random.random() < 0.25:
            extras["expect"] = random.choice(("stream", "last", "subject", "wrong"))
        if stream.get("duplicate_window") == HOUR and not late and random.random() < 0.4:
            extras["message_id"] = f"{stream['name']}-{random.randint(1, 3)}"
        if stream.get("allow_rollup_hdrs") and random.random() < 0.2:
            headers["Nats-Rollup"] = random.choice(("sub", "sub", "sub", "all"))
        if stream.get("allow_msg_ttl") and random.random() < 0.25:
            alone = not self.account.copied(stream) and "sources" not in stream
            brief = alone and (not stream.get("subject_delete_marker_ttl") or stream.get("max_msgs_per_subject") == 1)
            headers["Nats-TTL"] = random.choice(("2h", "1s") if brief else ("2h",))
        if random.random() < 0.1:
            headers["Trace"] = "a b: c"
        return extras | ({"headers": headers} if headers else {})


class BackupStory(Story):
    def case(self):
        """Before 2.15, no backup has a stream in memory. So that is neither an origin nor a copy of another."""
        for stream in self.account.streams if line_of(self._version) < (2, 15) else ():
            if origins(stream) or self.account.copied(stream):
                stream.pop("storage", None)
        return super().case()
