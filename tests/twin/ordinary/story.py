# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Draws the cases of the family `ordinary`. Each step has the number of its `round`."""

from __future__ import annotations

import itertools
import random as randomness

from ..account import HOUR, KEYS
from ..case import Case
from ..draw import VERSIONS
from ..picture import is_queue, origins
from .twins import VERBS


class OrdinaryStory:
    verbs = VERBS
    repositories = ("directory", "store", "copy", "copy")

    def __init__(self, seed, version=None, servers=None):
        self._random = random = randomness.Random(seed)
        drawn = random.choice((*VERSIONS, VERSIONS[-1])), 3 if random.random() < 0.04 else 1
        self._version, self._servers = version or drawn[0], servers or drawn[1]
        self._texts = (f"m{number}" for number in itertools.count(1))
        self._streams, self._consumers = [], {}
        shapes = (self._limits, self._queue, self._queue, self._bucket, self._objects, self._mirror, self._sourcing)
        for shape in random.sample(shapes, random.choice((1, 2, 2))):
            shape()

    def _some(self, share, **choices):
        return {name: self._random.choice(values) for name, values in choices.items() if self._random.random() < share}

    def _add(self, prefix, subjects, **config):
        name = f"S{len(self._streams) + 1}"
        config |= {"subjects": [one.format(name) for one in subjects]} if subjects else {}
        config |= self._some(0.2, description=["orders"], metadata=[{"team": "a"}], compression=["s2"])
        config |= self._some(0.2, max_age=[720 * HOUR], max_bytes=[1 << 20])
        config["num_replicas"] = self._random.choice((1, *[self._servers] * 4))
        self._streams.append({"name": prefix + name, **config})
        return self._streams[-1]

    def _limits(self):
        kinds = ({}, {}, {"duplicate_window": HOUR}, {"max_msgs": 5}, {"max_msgs_per_subject": 2})
        return self._add("", ["{}.*"], **self._random.choice(kinds))

    def _queue(self):
        return self._add("", ["{}.*"], retention=self._random.choice(("workqueue", "interest")))

    def _bucket(self):
        config = {"max_msgs_per_subject": self._random.choice((1, 1, 5)), "deny_delete": True}
        return self._add("KV_", ["$KV.{}.>"], discard="new", allow_rollup_hdrs=True, allow_direct=True, **config)

    def _objects(self):
        return self._add("OBJ_", ["$O.{}.C.>", "$O.{}.M.>"], discard="new", allow_rollup_hdrs=True, allow_direct=True)

    def _origin(self):
        return {"name": self._limits()["name"], **self._some(0.2, filter_subject=["*.a"])}

    def _mirror(self):
        if self._random.random() < 0.75:
            return self._add("", [], mirror=self._origin())
        bucket = self._bucket()
        config = {
            name: bucket[name] for name in ("max_msgs_per_subject", "allow_rollup_hdrs", "allow_direct", "discard")
        }
        return self._add("KV_", [], mirror={"name": bucket["name"]}, **config)

    def _sourcing(self):
        sources = [self._origin() for _number in range(self._random.choice((1, 1, 2)))]
        return self._add("", self._random.choice(([], [], ["{}.*"])), sources=sources)

    def case(self):
        random = self._random
        early = [step for stream in self._streams for step in self._joins(stream)]
        early += [self._put(one, key) for one in self._writable() for key in KEYS]
        phases, rounds = {phase: [] for phase in ("middle", "late", "losses", "away", "after")}, []
        for number in (1, 2):
            how = random.choices(list(VERBS), [weight for _function, weight, _choices in VERBS.values()])[0]
            rounds.append({"do": how, **{name: random.choice(values) for name, values in VERBS[how][2].items()}})
            drawn = {"middle": self._steps(3 - number, 4), **getattr(self, f"_before_{how}")()}
            drawn["after"] = self._steps(0, 2)
            # A stream that gets no message between two recoveries keeps whatever the first one left in it.
            drawn["after"] += [self._put(one, "a") for one in self._writable() if number == 2 or random.random() < 0.5]
            for phase, steps in drawn.items():
                phases[phase] += [{**step, "round": number} for step in steps]
        return Case(self._version, self._servers, self._streams, early, verb={**rounds[0], "then": rounds[1]}, **phases)

    def _writable(self):
        return [one for one in self._streams if "subjects" in one]

    def _hit(self):
        return [one for one in self._streams if self._random.random() < 0.6] or [self._random.choice(self._streams)]

    def _before_restore(self):
        if self._random.random() < 0.5:
            return {"losses": [{"do": "everything_gone", "stream": ""}]}
        return {"losses": [{"do": "deleted", "stream": one["name"]} for one in self._hit()]}

    def _before_replacement(self):
        """A bad deployment writes, and its workers take jobs. Streams may be lost as well."""
        late, losses = [], []
        for stream in self._hit():
            if "subjects" in stream:
                late += [self._put(stream, "a"), *self._work(stream)]
            if "subjects" not in stream or self._random.random() < 0.4:
                kinds = ("purged", "deleted") if origins(stream) else ("purged", "deleted", "created_again")
                losses.append({"do": self._random.choice(kinds), "stream": stream["name"]})
        return {"late": late, "losses": sorted(losses, key=lambda one: one["do"] != "purged")}

    def _before_recreation(self):
        """A bad deployment sets a field that no update can unset."""
        step = {"do": "edit", "change": {"deny_purge": True}}
        return {"late": [{**step, "stream": one["name"]} for one in self._hit() if not one.get("allow_rollup_hdrs")]}

    def _before_merge(self):
        """A stream that copies, or is copied, is only purged: in a new life, its copies have no twin's sequences."""
        random, losses = self._random, []
        copied = {entry["name"] for one in self._streams for entry in origins(one)}
        for stream in self._hit():
            linked = origins(stream) or stream["name"] in copied
            kind = "purged" if linked else random.choice(("purged", "created_again", "created_again"))
            losses.append({"do": kind, "stream": stream["name"]})
        away = [self._put(one, key) for one in self._writable() for key in random.sample(KEYS, random.randint(0, 2))]
        return {"losses": losses, "away": away}

    def _joins(self, stream):
        random, name = self._random, stream["name"]
        counts = (0,) if name.startswith("OBJ_") else (1, 1, 2) if is_queue(stream) else (0, 1, 1, 2)
        self._consumers[name] = [f"w{number + 1}" for number in range(random.choice(counts))]
        workqueue, prefix = stream.get("retention") == "workqueue", "$KV.*" if name.startswith("KV_") else "*"
        filters = ({"filter_subject": f"{prefix}.a"}, {"filter_subjects": [f"{prefix}.b", f"{prefix}.c"]})
        for consumer, own in zip(self._consumers[name], filters):
            config = {"ack_policy": "explicit", "ack_wait": HOUR}
            config |= own if random.random() < 0.3 or (workqueue and len(self._consumers[name]) > 1) else {}
            config |= self._some(0.2, max_deliver=[20], max_ack_pending=[100], metadata=[{"team": "b"}])
            config |= self._some(0.15, deliver_subject=[f"push.{name}.{consumer}"])
            config |= {} if workqueue else self._some(0.2, deliver_policy=["new"])
            yield {"do": "join", "stream": name, "consumer": consumer, "config": config}

    def _steps(self, least, most):
        random, steps = self._random, []
        for stream in self._streams:
            for _number in range(random.randint(least, most)):
                steps += [self._write(stream)] if "subjects" in stream and random.random() < 0.6 else self._work(stream)
        return random.sample(steps, len(steps))

    def _work(self, stream):
        random, consumers = self._random, self._consumers[stream["name"]]
        words = random.choice((["ack"], ["ack"], ["ack", "ack", "nak", "hold"]))
        step = {"do": "work", "stream": stream["name"], "answers": random.choices(words, k=random.choice((1, 2, 5)))}
        return [{**step, "consumer": random.choice(consumers)}] if consumers else []

    def _put(self, stream, key):
        """A write that always stores something."""
        step = {"stream": stream["name"], "key": key, "text": next(self._texts)}
        if stream["name"].startswith("KV_"):
            return {"do": "kv", "call": "put", **step}
        if stream["name"].startswith("OBJ_"):
            return {"do": "objects", "call": "put", "size": self._random.choice((10, 2500)), **step}
        return {"do": "publish", **step}

    def _write(self, stream):
        random = self._random
        step = self._put(stream, random.choice(KEYS))
        if step["do"] == "kv":
            return {**step, "call": random.choice(("put", "create", "update", "delete", "purge", "get"))}
        if step["do"] == "objects":
            return {**step, "call": random.choice(("put", "delete", "get"))}
        if "duplicate_window" in stream:
            return {**step, "message_id": f"{stream['name']}-{random.randint(1, 2)}"}
        return step | self._some(0.2, expect=["last", "subject"])
