# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Draws the cases of the family `deployments`. `late` lies between the backup and the loss, and `away` after it."""

from __future__ import annotations

import itertools
import random as randomness

from ..account import HOUR, KEYS
from ..case import Case
from ..draw import VERSIONS
from ..picture import is_queue
from .twins import VERBS

#: A key below the subject that a deployment can add.
_ADDED = "added.a"
_CONSUMERS = ("w1", "w2", "w3")


class DeploymentStory:
    verbs = VERBS
    repositories = ("directory", "directory", "store")

    def __init__(self, seed: int, version: str | None = None, servers: int | None = None) -> None:
        self._random = random = randomness.Random(seed)
        drawn = random.choice((*VERSIONS, VERSIONS[-1])), random.choice((1, 3))
        self._version, self._servers = version or drawn[0], servers or drawn[1]
        self._texts = (f"m{number}" for number in itertools.count(1))
        # A runbook takes as long for one stream as for several.
        self._streams = [self._stream(f"S{number}") for number in range(1, random.randint(3, 5) + 1)]

    def _stream(self, name: str) -> dict:
        random = self._random
        bucket = {"name": f"KV_{name}", "subjects": [f"$KV.{name}.>"], "max_msgs_per_subject": random.choice((1, 5))}
        bucket |= {"discard": "new", "allow_rollup_hdrs": True, "allow_direct": True, "deny_delete": True}
        kind = random.choice(({}, {"max_msgs": 4}, {"retention": "workqueue"}, {"retention": "interest"}, bucket))
        return {"name": name, "subjects": [f"{name}.*"], "num_replicas": random.choice((1, 1, 1, self._servers))} | kind

    def case(self) -> Case:
        random, streams = self._random, self._streams
        how = "server_loss" if random.random() < 0.8 and self._servers > 1 else "cluster_loss"
        verb = {"do": how, **{name: random.choice(values) for name, values in VERBS[how][2].items()}}
        early = [self._join(one, name) for one in streams for name in _CONSUMERS[: random.randint(is_queue(one), 2)]]
        early += [self._put(one, key) for one in streams for key in KEYS]
        traffic = (self._write, self._work, self._drain)
        changes = (self._join, self._join, self._leave, self._reconfigure, self._subjects, self._limits)
        middle, late = self._steps(streams, traffic, 3), self._steps(streams, (*traffic, *changes), 5)
        recreated = [one for one in streams if random.random() < 0.6] if how == "cluster_loss" else []
        losses = [{"do": "created_again", "stream": one["name"]} for one in recreated]
        away = self._steps(recreated, (self._write, self._write, *traffic), 5)
        after = [self._put(one, key) for one in streams for key in (*KEYS, _ADDED)]
        return Case(self._version, self._servers, streams, early, middle, late, losses, verb, after, away=away)

    def _steps(self, streams: list[dict], kinds: tuple, most: int) -> list[dict]:
        random = self._random
        steps = [random.choice(kinds)(one) for one in streams for _number in range(random.randint(0, most))]
        return random.sample(steps, len(steps))

    def _put(self, stream: dict, key: str) -> dict:
        return {"do": "publish", "stream": stream["name"], "key": key, "text": next(self._texts)}

    def _write(self, stream: dict) -> dict:
        return self._put(stream, self._random.choice((*KEYS, _ADDED)))

    def _of_consumer(self, action: str, stream: dict) -> dict:
        return {"do": action, "stream": stream["name"], "consumer": self._random.choice(("w1", *_CONSUMERS[:2]))}

    def _work(self, stream: dict) -> dict:
        return {**self._of_consumer("work", stream), "answers": ["ack"] * self._random.randint(1, 2)}

    def _drain(self, stream: dict) -> dict:
        return {"do": "drain", "stream": stream["name"]}

    def _join(self, stream: dict, name: str = "") -> dict:
        random, config = self._random, {"ack_policy": "explicit", "ack_wait": HOUR}
        name, prefix = name or random.choice(_CONSUMERS), stream["subjects"][0][:-2]
        workqueue = stream.get("retention") == "workqueue"
        if workqueue or random.random() < 0.3:
            keys = {"w1": KEYS[:2], "w2": KEYS[2:], "w3": [_ADDED]}[name]
            config["filter_subjects"] = [f"{prefix}.{key}" for key in keys]
        if not workqueue and random.random() < 0.2:
            config["deliver_policy"] = "new"
        return {"do": "join", "stream": stream["name"], "consumer": name, "config": config}

    def _leave(self, stream: dict) -> dict:
        return self._of_consumer("leave", stream)

    def _reconfigure(self, stream: dict) -> dict:
        step = self._of_consumer("reconfigure", stream)
        narrower = [f"{stream['subjects'][0][:-2]}.{KEYS[0 if step['consumer'] == 'w1' else 2]}"]
        changes = ({"max_ack_pending": 50}, {"ack_wait": 2 * HOUR}, {"metadata": {"v": "2"}})
        return {**step, "change": self._random.choice((*changes, {"filter_subjects": narrower}))}

    def _subjects(self, stream: dict) -> dict:
        name, own = stream["name"], stream["subjects"]
        if name.startswith("KV_"):
            return self._limits(stream)
        subjects = self._random.choice((own, own, [f"{name}.{key}" for key in KEYS[:2]]))
        return {"do": "edit", "stream": name, "change": {"subjects": [*subjects, f"{name}.added.*"]}}

    def _limits(self, stream: dict) -> dict:
        """Finished jobs return to a queue, so a limit within reach would drop other jobs on each twin."""
        changes = [{"max_age": 720 * HOUR}, {"max_bytes": 1 << 20}, {"max_msgs": 1000}, {"metadata": {"v": "2"}}]
        if not is_queue(stream):
            limit = "max_msgs_per_subject" if stream["name"].startswith("KV_") else "max_msgs"
            changes += [{limit: 2}, {limit: 10}]
        return {"do": "edit", "stream": stream["name"], "change": self._random.choice(changes)}
